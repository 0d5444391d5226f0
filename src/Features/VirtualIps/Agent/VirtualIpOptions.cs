using Fabric.Agent.Options;

namespace Fabric.VirtualIps.Agent;

/// <param name="IgnoresExcludeLabel">Whether nodes that a label excludes from external load balancers announce LoadBalancer IPs too.</param>
public sealed record VirtualIpOptions(bool IgnoresExcludeLabel)
{
    public static OptionSpec[] Specs =>
    [
        new("ignore-exclude-lb", "on|off",
            "Announce LoadBalancer IPs also from nodes with the label node.kubernetes.io/exclude-from-external-load-balancers.", "off"),
    ];
}

public static class VirtualIpOptionsAccess
{
    extension(NodeOptions options)
    {
        public VirtualIpOptions VirtualIps => options.Get<VirtualIpOptions>();
    }
}
