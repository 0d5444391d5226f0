using System.Collections.Immutable;
using Fabric.CommandLine.Output;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Cli.Tests.Traffic;

[Trait("Feature", "flow-records")]
[Trait("Feature", "policies")]
public sealed class PolicySuggestionTests
{
    private static readonly ServiceTranslation s_translation = new([IpAddress.Parse("10.244.1.1"), IpAddress.Parse("10.244.2.1")])
    {
        ServiceCidrs = [Cidr.Parse("10.96.0.0/16")],
    };

    [Fact]
    public void Each_workload_gets_a_policy_with_its_peers_and_ports()
    {
        var dns = Pod("dns-1", "10.244.2.9", B, "kube-system") with { Labels = "k8s-app=dns,version=1.10" };
        var yaml = ManifestText.Format(Suggest(
            Direct, new(Web, dns, PortRange.Udp, 53), new(Web, dns, PortRange.Tcp, 53), Direct with { Port = 22, Ingress = Denial },
            new(new TrafficEnd(IpAddress.Parse("10.244.1.2"), TrafficEndKind.Node, A), Web, PortRange.Tcp, 8080)).Policies.Skip(1), isJson: false);
        Assert.Equal("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata:
              name: web-observed
              namespace: shop
            spec:
              podSelector:
                matchLabels:
                  app: web
              policyTypes:
              - Ingress
              - Egress
              egress:
              - to:
                - namespaceSelector:
                    matchLabels:
                      kubernetes.io/metadata.name: kube-system
                  podSelector:
                    matchLabels:
                      k8s-app: dns
                      version: "1.10"
                ports:
                - protocol: TCP
                  port: 53
                - protocol: UDP
                  port: 53
              - to:
                - podSelector:
                    matchLabels:
                      app: db
                ports:
                - protocol: TCP
                  port: 5432

            """, yaml);
    }

    [Theory]
    [InlineData(PolicySuggestion.AddressWarningThreshold, PolicySuggestion.AddressWarningThreshold, "/32", null)]
    [InlineData(PolicySuggestion.AddressWarningThreshold + 1, PolicySuggestion.AddressWarningThreshold + 1, "/32", "only from the 17 recorded addresses")]
    [InlineData(PolicySuggestion.MaxAddresses, PolicySuggestion.MaxAddresses, "/32", "only from the 1000 recorded addresses")]
    [InlineData(PolicySuggestion.MaxAddresses + 1, 1, "0.0.0.0/0", "open to all addresses")]
    public void External_clients_are_listed_unless_they_are_too_many(int clients, int blocks, string ending, string? note)
    {
        var suggestion = Suggest([.. Enumerable.Range(0, clients).Select(n => Direct with { Source = External($"198.18.{n / 250}.{n % 250 + 1}") })]);

        var peers = suggestion.Policies.Single()["spec"]!["ingress"]![0]!["from"]!.AsArray();
        Assert.Equal(blocks, peers.Count);
        Assert.All(peers, peer => Assert.EndsWith(ending, (string?)peer!["ipBlock"]!["cidr"], StringComparison.Ordinal));
        if (note is null)
            Assert.Empty(suggestion.Notes);
        else
            Assert.Contains(note, Assert.Single(suggestion.Notes), StringComparison.Ordinal);
    }

    [Fact]
    public void Many_external_servers_open_no_other_address()
    {
        var policy = Suggest([.. Enumerable.Range(1, 40).Select(n => Direct with { Target = External($"192.0.2.{n}") })]).Policies.Single();
        Assert.Equal(40, policy["spec"]!["egress"]![0]!["to"]!.AsArray().Count);
    }

    [Fact]
    public void All_names_of_one_address_are_allowed()
    {
        var suggestion = Suggest(Direct with { Port = 443, Target = External("192.0.2.1") with { Domain = "b.test", OtherDomains = "a.test", Aliases = "c.test" } });
        Assert.Equal("a.test:443, b.test:443", (string?)suggestion.Policies.Single()["metadata"]!["annotations"]![PolicyReader.EgressDomains]);
        Assert.Contains("share an address", Assert.Single(suggestion.Notes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("default/kubernetes")]
    [InlineData(null)]
    public void The_api_server_nodes_and_pings_get_a_traffic_policy_beside_the_network_policy(string? service)
    {
        var node = new TrafficEnd(IpAddress.Parse("172.18.0.2"), TrafficEndKind.Node, B);
        var toApi = new TrafficFlow(Web, node with { Domain = "kubernetes.default.svc.cluster.local" }, PortRange.Tcp, 6443)
        {
            Service = new TrafficService(service, IpAddress.Parse("10.96.0.1"), 443),
        };

        var suggestion = Suggest(toApi, new(Web, node, PortRange.Tcp, 9100), new(External("2001:db8::7"), Web, PortRange.Icmpv6, 0),
            new(Web, External("192.0.2.1"), PortRange.Tcp, 443));

        Assert.Equal(["TrafficPolicy", "NetworkPolicy"], suggestion.Policies.Select(policy => $"{policy["kind"]}"));
        Assert.Equal("""{"podSelector":{"matchLabels":{"app":"web"}},"isolate":[],"""
            + """
                "ingress":[{"from":[{"ipBlock":{"cidr":"2001:db8::7/128"}}],"ports":[{"protocol":"ICMPv6","type":128}]}],
                """ + """
                "egress":[{"to":[{"apiServer":{}}],"ports":[{"protocol":"TCP","port":6443}]},
                """ + """{"to":[{"nodeSelector":{}}],"ports":[{"protocol":"TCP","port":9100}]}]}""", suggestion.Policies[0]["spec"]!.ToJsonString());
        Assert.Single(suggestion.Policies[1]["spec"]!["egress"]!.AsArray());
        Assert.Null(suggestion.Policies[1]["metadata"]!["annotations"]);
        Assert.StartsWith("web-observed: tcp/9100 is allowed for all nodes", Assert.Single(suggestion.Notes), StringComparison.Ordinal);
    }

    [Fact]
    public void What_a_policy_cannot_say_is_named() => Assert.Collection(
        Suggest(Direct with { Protocol = 47, Port = 0, Source = Web with { Labels = null } }, Direct with { Source = Web with { Labels = null } },
            Direct with { Source = Db, Network = new NetworkName("blue") }).Notes,
        note => Assert.StartsWith("db-observed: 47 with shop/web is omitted", note, StringComparison.Ordinal),
        note => Assert.Equal("db-observed: shop/web has no stable label, so it is not allowed: give it one", note),
        note => Assert.StartsWith("shop/web has no policy", note, StringComparison.Ordinal),
        note => Assert.Contains("virtual network blue", note, StringComparison.Ordinal));

    [Fact]
    public void A_selector_excludes_another_workload_that_has_its_labels_or_says_that_it_can_not()
    {
        RecordedPod[] idle = [Seen("ledger", "app=web,tier=db"), Seen("web-canary-1a-x", "app=web,pod-template-hash=1a")];

        var suggestion = PolicySuggestion.Of([Record(Direct)], "shop", isAudited: false, idle, s_translation);

        const string Selector = """{"matchLabels":{"app":"web"},"matchExpressions":[{"key":"tier","operator":"NotIn","values":["db"]}]}""";
        Assert.Equal(Selector, suggestion.Policies[1]["spec"]!["podSelector"]!.ToJsonString());
        Assert.Equal(Selector, suggestion.Policies[0]["spec"]!["ingress"]![0]!["from"]![0]!["podSelector"]!.ToJsonString());
        Assert.Collection(suggestion.Notes, note => Assert.Contains("shop/ledger has the label app=web too", note, StringComparison.Ordinal),
            note => Assert.Contains("web-canary in namespace shop have the same labels", note, StringComparison.Ordinal));

        static RecordedPod Seen(string name, string labels) =>
            new("shop", name, Workloads.ParseSelector(labels), [], ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], Noon, Noon);
    }

    [Theory]
    [InlineData("app=web,role=primary", "app=web,role=replica")]
    [InlineData("app=web,run_id=a", "app=web,run_id=a")]
    [InlineData("app=web,batch=2026-05-04", "app=web,batch=2026-05-04")]
    public void Labels_that_change_between_pods_or_runs_are_not_selected_by(string one, string other) => Assert.Equal("""{"matchLabels":{"app":"web"}}""",
        Suggest(Direct with { Source = Web with { Labels = one } }, Direct with { Source = Web with { Pod = "web-2", Labels = other } })
            .Policies[1]["spec"]!["podSelector"]!.ToJsonString());

    [Theory]
    [InlineData(null)]
    [InlineData("10.244.1.1")]
    public void An_external_client_of_a_Service_is_allowed_by_its_own_address(string? masquerade)
    {
        var suggestion = Suggest(Direct with { Source = External("192.0.2.10"), Service = Service, TranslatedSource = IpAddress.ParseOrNull(masquerade) });

        Assert.Equal("""[{"ipBlock":{"cidr":"192.0.2.10/32"}}]""", suggestion.Policies.Single()["spec"]!["ingress"]![0]!["from"]!.ToJsonString());
        Assert.Empty(suggestion.Notes);
    }

    [Fact]
    public void A_client_that_an_earlier_release_recorded_only_as_a_gateway_opens_nothing()
    {
        var suggestion = Suggest(Direct with { Source = new TrafficEnd(s_translation.Gateways[0], TrafficEndKind.Node, A) });

        Assert.Empty(suggestion.Policies);
        Assert.EndsWith("recorded only as a node are omitted", suggestion.Notes.Single(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.0.2.50")]
    [InlineData("10.96.0.9")]
    public void Only_the_endpoint_of_a_Service_gets_a_rule_whatever_address_or_name_was_dialled(string address)
    {
        var flow = Direct with { Target = Db with { Domain = "db.example.org" }, Service = Service with { Address = IpAddress.Parse(address) } };

        var policy = Suggest(flow).Policies[1];

        Assert.Equal("""[{"to":[{"podSelector":{"matchLabels":{"app":"db"}}}],"ports":[{"protocol":"TCP","port":5432}]}]""",
            policy["spec"]!["egress"]!.ToJsonString());
        Assert.Null(policy["metadata"]!["annotations"]);
    }

    [Fact]
    public void A_pod_needs_a_rule_for_its_own_node()
    {
        var policies = Suggest(new TrafficFlow(Web, new TrafficEnd(IpAddress.Parse("172.18.0.1"), TrafficEndKind.Node, A), PortRange.Udp, 8125)).Policies;

        Assert.Equal("""[{"to":[{"nodeSelector":{}}],"ports":[{"protocol":"UDP","port":8125}]}]""", policies[0]["spec"]!["egress"]!.ToJsonString());
    }

    [Fact]
    public void A_pod_that_calls_itself_through_a_Service_needs_no_rule()
    {
        var suggestion = Suggest(Direct with { Source = Db, Service = Service, TranslatedSource = IpAddress.Parse("10.244.2.2") });

        Assert.Equal(["podSelector", "policyTypes"], suggestion.Policies.Single()["spec"]!.AsObject().Select(field => field.Key));
        Assert.Empty(suggestion.Notes);
    }

    [Fact]
    public void Denied_traffic_points_to_audit_mode_and_a_ClusterIP_gets_no_rule()
    {
        var suggestion = Suggest(Direct with { Egress = Denial }, new(Web, External($"{Service.Address}"), PortRange.Tcp, Service.Port) { Service = Service });

        Assert.Empty(suggestion.Policies);
        Assert.Contains(suggestion.Notes, note => note.EndsWith("kubectl annotate namespace shop fabric.cni.dev/audit=true", StringComparison.Ordinal));
    }

    private static PolicySuggestion Suggest(params TrafficFlow[] flows) =>
        PolicySuggestion.Of([.. flows.Select(flow => Record(flow))], "shop", isAudited: false, [], s_translation);
}
