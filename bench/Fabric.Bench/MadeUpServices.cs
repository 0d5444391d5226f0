using System.Globalization;
using System.Text.Json.Nodes;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>A cluster's Services and EndpointSlices in an API server of this process.</summary>
internal sealed class MadeUpServices(ApiState state, int count, int endpoints)
{
    private const string Namespace = "default";
    public const int Port = 8080;

    private readonly ApiKind _services = state.Find("", "v1", "services")!;
    private readonly ApiKind _slices = state.Find("discovery.k8s.io", "v1", "endpointslices")!;
    private readonly Random _random = new(1);

    /// <summary>Makes all of them; a Service's endpoints have addresses that nobody has.</summary>
    public void Make()
    {
        for (var i = 0; i < count; i++)
            Make(i, Enumerable.Range(0, endpoints).Select(n => Address(i, n)));
    }

    /// <summary>Makes one with these endpoints.</summary>
    /// <returns>Its address.</returns>
    public string Make(int service, params IEnumerable<string> addresses)
    {
        state.Create(_services, Namespace, new JsonObject
        {
            ["metadata"] = new JsonObject { ["name"] = Name(service), ["namespace"] = Namespace },
            ["spec"] = new JsonObject
            {
                ["clusterIPs"] = new JsonArray(ClusterIp(service)),
                ["ports"] = new JsonArray(new JsonObject { ["port"] = 80, ["protocol"] = "TCP" }),
            },
        }, WriteOptions.None);
        state.Create(_slices, Namespace, Slice(service, addresses), WriteOptions.None);
        return ClusterIp(service);
    }

    /// <summary>Replaces an endpoint of one of the Services by one that it has not had yet.</summary>
    /// <param name="number">A new one each time.</param>
    /// <returns>The Service as kube-proxy knows it, its new endpoint first.</returns>
    public KubeProxyService Change(int number)
    {
        var service = _random.Next(count);
        string[] addresses = [Changed(number), .. Enumerable.Range(1, endpoints - 1).Select(n => Address(service, n))];
        state.Replace(_slices, Namespace, Name(service), Slice(service, addresses), null, WriteOptions.None);
        return Rules(service, addresses);
    }

    /// <summary>All Services as they were made.</summary>
    public KubeProxyService[] Rules() =>
        [.. Enumerable.Range(0, count).Select(i => Rules(i, Enumerable.Range(0, endpoints).Select(n => Address(i, n))))];

    private static KubeProxyService Rules(int service, IEnumerable<string> addresses) =>
        new($"{Namespace}/{Name(service)}", ClusterIp(service), 80, [.. addresses.Select(address => new KubeProxyEndpoint(address, Port, "elsewhere"))]);

    private static JsonObject Slice(int service, IEnumerable<string> addresses) => new()
    {
        ["metadata"] = new JsonObject
        {
            ["name"] = Name(service), ["namespace"] = Namespace, ["labels"] = new JsonObject { ["kubernetes.io/service-name"] = Name(service) },
        },
        ["addressType"] = "IPv4",
        ["endpoints"] = new JsonArray([.. addresses.Select(address => new JsonObject
        {
            ["addresses"] = new JsonArray(address),
            ["conditions"] = new JsonObject { ["ready"] = true, ["serving"] = true, ["terminating"] = false },
            ["nodeName"] = "elsewhere",
            ["targetRef"] = new JsonObject { ["kind"] = "Pod", ["namespace"] = Namespace, ["name"] = $"{Name(service)}-{address}" },
        })]),
        ["ports"] = new JsonArray(new JsonObject { ["port"] = Port, ["protocol"] = "TCP" }),
    };

    private static string Name(int service) => string.Create(CultureInfo.InvariantCulture, $"service-{service}");

    private static string ClusterIp(int service) => Text(0x0A60_0100u + (uint)service);

    private string Address(int service, int endpoint) => Text(0x0AC0_0000u + (uint)(service * endpoints + endpoint));

    private static string Changed(int number) => Text(0x0AF0_0000u + (uint)number);

    private static string Text(uint address) => $"{Messages.IpAddress.V4(address)}";
}
