using System.Net;
using Fabric.Lab;

namespace Fabric.EndToEnd.Model;

/// <summary>Adds the model's zone, external servers and address pool to the two nodes, of which one has kube-proxy.</summary>
public sealed class ModelLab : DomainLab
{
    internal const int Port = 443, TargetPort = 8443;

    /// <summary>The id of a query whose answer has a TTL of 0.</summary>
    internal const ushort ExpiringQuery = 0;

    private EchoServer? _servers;

    /// <summary>The names that the pods of all tests have resolved. The flow records outlast a test.</summary>
    internal HashSet<(string Pod, string Name)> Visits { get; } = [];

    internal static bool[] Families { get; } = [false, true];

    internal static IPAddress EgressIp(bool v6) => IPAddress.Parse(v6 ? "fd00:90::65" : "10.90.0.65");

    internal static IPAddress AddressOf(Host host, bool v6) => host switch
    {
        Host.LoadBalancer => IPAddress.Parse(v6 ? "fd00:90::64" : "10.90.0.64"),
        Host.ClusterIp => IPAddress.Parse(v6 ? "fd00:10:96::50" : "10.96.0.80"),
        _ => Address((int)host + 1, v6),
    };

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        (node.Options["dns-records"], node.Options["dns-grace-period"]) = ("on", "1s");
    }

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        IPAddress[] addresses = [.. new[] { Host.First, Host.Second, Host.Third }.SelectMany(host => Families.Select(v6 => AddressOf(host, v6)))];
        foreach (var address in addresses)
            Underlay.Namespace.Ip("address", "add", $"{address}", "dev", "lo");
        (_servers, Script) = (new EchoServer(Underlay.Namespace, Port, addresses), AnswerFromZone);
        Server.Apply(ModelManifests.Pools);
        Server.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: services}
            spec: {addresses: [{{Both(v6 => AddressOf(Host.LoadBalancer, v6))}}]}
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: egress}
            spec: {addresses: [{{Both(EgressIp)}}], autoAssign: false, egressSelector: {} }
            """);
        Server.Apply(ModelManifests.Service(ServiceFault.None));
    }

    protected override void Unprepare()
    {
        _servers?.Dispose();
        base.Unprepare();
    }

    internal static string Both(Func<bool, IPAddress> address) => $"'{address(false)}', '{address(true)}'";

    private static byte[] AnswerFromZone(byte[] query)
    {
        var (name, v6) = DnsWire.QuestionOf(query);
        var (host, alias) = ClusterModel.Zone[name];
        var ttl = query[1] == ExpiringQuery ? 0u : 86_400;
        var address = DnsWire.Address(alias, AddressOf(host, v6), ttl);
        return alias is null ? DnsWire.Answer(query, address) : DnsWire.Answer(query, DnsWire.Alias(null, alias, ttl), address);
    }
}
