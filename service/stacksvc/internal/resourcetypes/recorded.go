package resourcetypes

import (
	"strings"

	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
)

// recorded returns a type that exists only in its stack. It takes the named properties with any value.
func recorded(properties string) kind {
	return kind{
		support: provider.Recorded, name: naming{maxLength: 128, lower: true},
		properties: strings.Join(strings.Fields(properties+" Tags"), ":any ") + ":any",
	}
}

// network returns a recorded type whose Ref is an ID like EC2's. An attribute's source is a property, or one
// of the placeholders below.
func network(prefix, attributes, properties string) kind {
	k := recorded(properties)
	k.attributes, k.ref = attributes, "id"
	k.derive = func(s *step) object {
		suffix := "-" + s.resource.Token[:17]
		return object{"AvailabilityZone": s.call.Caller.Region + "a"}.With(s.p).With(object{
			"id": prefix + suffix, "group": "sg" + suffix, "acl": "acl" + suffix, "none": []any{},
			"address": "192.0.2.1", // reserved for documentation
		})
	}
	return k
}

// named returns a recorded type whose Ref is a name.
func named(name, attributes, properties string) kind {
	k := recorded(name + " " + properties)
	k.name.path, k.attributes = name, attributes
	return k
}

func recordedKinds() map[string]kind {
	const rule = "CidrIp CidrIpv6 Description FromPort ToPort GroupId IpProtocol "
	repository := named("RepositoryName", "Arn=arn RepositoryUri", `EmptyOnDelete EncryptionConfiguration ImageScanningConfiguration
		ImageTagMutability ImageTagMutabilityExclusionFilters LifecyclePolicy RepositoryPolicyText`)
	repository.arn = "ecr:repository/"
	repository.derive = func(s *step) object { return object{"RepositoryUri": "ecr.invalid/" + s.name} }
	address := network("eipalloc", "AllocationId=id PublicIp=address", "Domain NetworkBorderGroup PublicIpv4Pool")
	address.ref = "address"
	return map[string]kind{
		"AWS::CDK::Metadata":         recorded("Analytics Modules"),
		"AWS::CloudWatch::Dashboard": named("DashboardName", "", "DashboardBody"),
		"AWS::ECR::Repository":       repository,

		"AWS::EC2::EIP":             address,
		"AWS::EC2::InternetGateway": network("igw", "InternetGatewayId=id", ""),
		"AWS::EC2::NatGateway":      network("nat", "NatGatewayId=id", "AllocationId AvailabilityMode ConnectivityType PrivateIpAddress SubnetId VpcId"),
		"AWS::EC2::NetworkAcl":      network("acl", "Id=id", "VpcId"),
		"AWS::EC2::NetworkAclEntry": network("aclentry", "Id=id", "CidrBlock Egress Icmp Ipv6CidrBlock NetworkAclId PortRange Protocol RuleAction RuleNumber"),
		"AWS::EC2::Route": network("route", "CidrBlock=DestinationCidrBlock", `DestinationCidrBlock DestinationIpv6CidrBlock
			DestinationPrefixListId GatewayId NatGatewayId RouteTableId TransitGatewayId VpcEndpointId VpcPeeringConnectionId`),
		"AWS::EC2::RouteTable":          network("rtb", "RouteTableId=id", "VpcId"),
		"AWS::EC2::SecurityGroup":       network("sg", "GroupId=id Id=id VpcId", "GroupDescription GroupName SecurityGroupEgress SecurityGroupIngress VpcId"),
		"AWS::EC2::SecurityGroupEgress": network("sgr", "Id=id", rule+"DestinationPrefixListId DestinationSecurityGroupId"),
		"AWS::EC2::SecurityGroupIngress": network("sgr", "Id=id", rule+`GroupName SourcePrefixListId SourceSecurityGroupId
			SourceSecurityGroupName SourceSecurityGroupOwnerId`),
		"AWS::EC2::Subnet": network("subnet", "SubnetId=id VpcId CidrBlock AvailabilityZone Ipv6CidrBlocks=none NetworkAclAssociationId=acl",
			`AssignIpv6AddressOnCreation AvailabilityZone AvailabilityZoneId CidrBlock EnableDns64 Ipv6CidrBlock MapPublicIpOnLaunch
			PrivateDnsNameOptionsOnLaunch VpcId`),
		"AWS::EC2::SubnetNetworkAclAssociation": network("aclassoc", "AssociationId=id", "NetworkAclId SubnetId"),
		"AWS::EC2::SubnetRouteTableAssociation": network("rtbassoc", "Id=id", "RouteTableId SubnetId"),
		"AWS::EC2::VPC": network("vpc", "VpcId=id CidrBlock DefaultSecurityGroup=group DefaultNetworkAcl=acl CidrBlockAssociations=none Ipv6CidrBlocks=none",
			"CidrBlock EnableDnsHostnames EnableDnsSupport InstanceTenancy"),
		"AWS::EC2::VPCEndpoint": network("vpce", "Id=id DnsEntries=none NetworkInterfaceIds=none", `DnsOptions IpAddressType PolicyDocument
			PrivateDnsEnabled RouteTableIds SecurityGroupIds ServiceName SubnetIds VpcEndpointType VpcId`),
		"AWS::EC2::VPCGatewayAttachment": network("attachment", "", "InternetGatewayId VpcId VpnGatewayId"),
		"Custom::VpcRestrictDefaultSG":   recorded("ServiceToken DefaultSecurityGroupId Account"),

		"AWS::Redshift::ClusterParameterGroup":       named("ParameterGroupName", "", "Description ParameterGroupFamily Parameters"),
		"AWS::Redshift::ClusterSecurityGroup":        recorded("Description"),
		"AWS::Redshift::ClusterSecurityGroupIngress": recorded("CIDRIP ClusterSecurityGroupName EC2SecurityGroupName EC2SecurityGroupOwnerId"),
		"AWS::Redshift::ClusterSubnetGroup":          named("ClusterSubnetGroupName", "ClusterSubnetGroupName=name", "Description SubnetIds"),
	}
}
