// Braid, Apache-2.0.
//
// Calls the management API through rabbit-hole, and prints what is wrong.
// The arguments are the API's URL, the password of admin, and the AMQP port.
package main

import (
	"fmt"
	"os"
	"runtime"
	"strconv"

	rh "github.com/michaelklishin/rabbit-hole/v2"
)

func must[T any](value T, err error) T {
	if err != nil {
		_, _, line, _ := runtime.Caller(1)
		fmt.Printf("line %d: %v\n", line, err)
		os.Exit(1)
	}
	return value
}

func expect(what string, isRight bool) {
	if !isRight {
		fmt.Println("wrong:", what)
	}
}

func checkDefinitions(c *rh.Client) {
	must(c.PutVhost("team", rh.VhostSettings{Description: "ours"}))
	expect("vhost", must(c.GetVhost("team")).Description == "ours")
	must(c.PutUser("ada", rh.UserSettings{Password: "long enough", Tags: rh.UserTags{"management"}}))
	must(c.UpdatePermissionsIn("team", "ada", rh.Permissions{Configure: ".*", Write: ".*", Read: ".*"}))
	expect("permissions", must(c.GetPermissionsIn("team", "ada")).Read == ".*")

	expect("no limits", len(must(c.GetVhostLimits("team"))) == 0)
	must(c.PutVhostLimits("team", rh.VhostLimitsValues{"max-queues": 5}))
	expect("limits", must(c.GetVhostLimits("team"))[0].Value["max-queues"] == 5)
	must(c.DeleteVhostLimits("team", rh.VhostLimits{"max-queues"}))

	rules := rh.PolicyDefinition{"max-length": 5}
	must(c.PutPolicy("team", "short", rh.Policy{Pattern: "^jobs", ApplyTo: "queues", Definition: rules}))
	must(c.DeclareExchange("team", "events", rh.ExchangeSettings{Type: "topic", Durable: true}))
	must(c.DeclareQueue("team", "jobs", rh.QueueSettings{Durable: true}))
	must(c.DeclareBinding("team", rh.BindingInfo{Source: "events", Destination: "jobs", DestinationType: "queue"}))
	expect("policy of a queue", must(c.GetQueue("team", "jobs")).Policy == "short")
	expect("queues", len(must(c.ListQueuesIn("team"))) == 1)
	must(c.DeleteVhost("team"))
}

func checkNode(c *rh.Client, port uint) {
	expect("overview", must(c.Overview()).RabbitMQVersion != "")
	expect("nodes", len(must(c.ListNodes())) == 1)
	expect("feature flags", must(c.ListFeatureFlags())[0].State == rh.StateEnabled)
	must(c.EnableFeatureFlag("quorum_queue"))
	expect("cluster name", must(c.GetGlobalParameter("cluster_name")).Value == must(c.GetClusterName()).Name)

	expect("open port", must(c.HealthCheckPortListener(port)).Status == "ok")
	expect("closed port", must(c.HealthCheckPortListener(1)).Missing == 1)
	expect("protocol", must(c.HealthCheckProtocolListener(rh.AMQP091)).Status == "ok")
	expect("missing protocol", must(c.HealthCheckProtocolListener(rh.STOMP)).Missing == "stomp")
	expect("valid certificate", must(c.HealthCheckCertificateExpiration(1, rh.DAYS)).Status == "ok")
	expect("expiring certificate", must(c.HealthCheckCertificateExpiration(1, rh.YEARS)).Status == "failed")
	expect("quorum", must(c.HealthCheckNodeIsQuorumCritical()).Status == "ok")
}

func main() {
	c := must(rh.NewClient(os.Args[1], "admin", os.Args[2]))
	checkDefinitions(c)
	checkNode(c, uint(must(strconv.Atoi(os.Args[3]))))
}
