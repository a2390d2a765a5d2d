package routes

import "github.com/runnel-io/runnel/delivery/setaside"

// owner returns what marks the error output of the delivery stream with that full name.
func (p *Places) owner(name string) (o setaside.Owner) {
	realm, _ := p.Home.Split(name)
	if realm.Account != p.Home.Account {
		o.Account = realm.Account
	}
	o.Region = realm.Region
	return o
}
