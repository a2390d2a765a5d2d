package resourcetypes

import "github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"

func metricAlarm() kind {
	alarm := func(s *step) object { return object{"AlarmNames": []any{s.name}} }
	return kind{
		api: "GraniteServiceVersion20100801", createdBy: "PutMetricAlarm", properties: "AlarmName" + tagList + "*",
		name: naming{path: "AlarmName", maxLength: 255}, arn: "cloudwatch:alarm:", tags: &tagging{}, attributes: "Arn=arn",
		read: func(s *step) object {
			return props.Find(s.do("DescribeAlarms", alarm(s)).Objects("MetricAlarms"), "AlarmName", s.name)
		},
		update: putAgain,
		remove: func(s *step) { s.do("DeleteAlarms", alarm(s)) },
	}
}
