using Fabric.Messages;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Cli.Tests.Traffic;

public sealed class PolicySuggestionTests
{
    [Fact]
    public void Each_workload_gets_a_policy_with_its_peers_and_ports()
    {
        var dns = Pod("dns-1", "10.244.2.9", B, "kube-system") with { Labels = "k8s-app=dns,version=1.10" };
        var yaml = ManifestText.Of(Suggest(
            Direct, new(Web, dns, PolicyPort.Udp, 53), new(Web, dns, PolicyPort.Tcp, 53), Direct with { Port = 22, Ingress = Denial },
            new(new TrafficEnd(IpAddress.Parse("10.244.1.2"), TrafficEndKind.Node, A), Web, PolicyPort.Tcp, 8080)).Policies.Skip(1), isJson: false);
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
    [InlineData(PolicySuggestion.MaxAddresses, "192.0.2.1/32", 0)]
    [InlineData(PolicySuggestion.MaxAddresses + 1, "0.0.0.0/0", 1)]
    public void Many_external_clients_open_their_port_and_that_is_said(int clients, string cidr, int notes)
    {
        var suggestion = Suggest([.. Enumerable.Range(1, clients).Select(n => Direct with { Source = External($"192.0.2.{n}") })]);
        Assert.Equal((cidr, notes), ((string?)suggestion.Policies.Single()["spec"]!["ingress"]![0]!["from"]![0]!["ipBlock"]!["cidr"], suggestion.Notes.Length));
    }

    [Fact]
    public void What_a_policy_cannot_say_is_named() => Assert.Collection(
        Suggest(Direct with { Protocol = 1, Port = 0, Source = Web with { Labels = null } }, Direct with { Network = new NetworkName("blue") }).Notes,
        note => Assert.StartsWith("db-observed: a rule has no ports", note, StringComparison.Ordinal),
        note => Assert.Equal("db-observed: shop/web has no label, so its whole namespace is allowed", note),
        note => Assert.StartsWith("shop/web has no policy", note, StringComparison.Ordinal),
        note => Assert.Contains("virtual network blue", note, StringComparison.Ordinal));

    private static PolicySuggestion Suggest(params TrafficFlow[] flows) => PolicySuggestion.Of(flows.Select(flow => Record(flow)), "shop", isAudited: false);
}
