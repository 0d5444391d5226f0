using System.Collections.Immutable;
using System.Net;
using Fabric.Agent.Options;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The Service proxy's options, apart from <see cref="NodeOptions.Services"/>.</summary>
/// <param name="NodePortCidrs">The node addresses on which node ports are open, if the bridge serves them; empty: all.</param>
/// <param name="HasLocalhostNodePorts">Whether the node also reaches them at 127.0.0.0/8.</param>
/// <param name="MinConntrackEntries">The minimum conntrack table size with <see cref="ServiceScope.All"/>; 0 leaves its settings alone.</param>
/// <param name="HealthAddress">The address for load balancers' health checks of the node; null: disabled.</param>
public sealed record ServiceOptions(ImmutableArray<Cidr> NodePortCidrs, bool HasLocalhostNodePorts, int MinConntrackEntries, IPEndPoint? HealthAddress)
{
    /// <summary>kube-proxy's health check port, which cloud load balancers probe by default.</summary>
    public const int HealthPort = 10256;

    public static OptionSpec[] Specs =>
    [
        new("services", "pods|all", "The clients whose connections to Services Fabric translates. With pods, kube-proxy serves the node and external clients.",
            null, "pods, if there is a Kubernetes API"),
        new("nodeport-addresses", "CIDR[,…]", "With --services all, the node addresses at which node ports are open.", "", "all but loopback"),
        new("localhost-nodeports", "on|off",
            "With --services all, whether a node also reaches its node ports at 127.0.0.1, as with kube-proxy in iptables mode.", "off"),
        new("conntrack-min", "auto|N|off",
            "With --services all, the size to which a smaller conntrack table is raised. off leaves its size and TCP timeouts alone.", "auto",
            "65536 entries per CPU, at least 262144"),
        new("service-health-address", "ADDR:PORT|off",
            "With --services all, the address for load balancers' health checks, including those of health check node ports.", null,
            $"port {HealthPort} of all addresses"),
    ];

    internal static NodeOptions Read(NodeOptions options, OptionValues values)
    {
        var scope = ReadScope(options, values);
        var serviceOptions = new ServiceOptions(
            values.Cidrs("nodeport-addresses", required: false), values.IsOn("localhost-nodeports"), ReadConntrackMin(values),
            values.Raw.Text("service-health-address") is null ? OptionValues.AllAddresses(HealthPort) : values.ListenAddress("service-health-address"));
        return options.With(serviceOptions) with { Services = scope };
    }

    private static ServiceScope ReadScope(NodeOptions options, OptionValues values)
    {
        switch (values.Raw.Text("services"))
        {
            case null:
                return options.Kubernetes is null ? ServiceScope.Off : ServiceScope.Pods;
            case "off":
                values.Fail("services", "off was removed, because policies can't hold if kube-proxy translates the pods' connections; remove the option");
                return ServiceScope.Off;
            default:
                return Enum.Parse<ServiceScope>(values.OneOf("services", "pods", "all"), ignoreCase: true);
        }
    }

    private static int ReadConntrackMin(OptionValues values) => values.Raw.Text("conntrack-min") switch
    {
        "off" => 0,
        // Twice kube-proxy's default, because a connection has entries in up to three of the bridge's zones too.
        "auto" => Math.Max(262_144, 65_536 * Environment.ProcessorCount),
        _ => values.Number("conntrack-min", 1024, 1 << 28),
    };
}

public static class ServiceOptionsAccess
{
    extension(NodeOptions options)
    {
        public ServiceOptions Proxy => options.Get<ServiceOptions>();
    }
}
