using Fabric.Agent.Options;

namespace Fabric.Routing.Agent;

/// <param name="Mode">The configured mode.</param>
public sealed record RoutingOptions(RoutingMode Mode)
{
    public static OptionSpec[] Specs =>
    [
        new("routing-mode", "tunnel|hybrid|native",
            "Which other nodes' pods to reach without encapsulation: none, those in this node's subnet, or all.", "tunnel"),
    ];

    internal static RoutingMode Read(OptionValues values) =>
        Enum.Parse<RoutingMode>(values.OneOf("routing-mode", "tunnel", "hybrid", "native"), ignoreCase: true);
}

public static class RoutingOptionsAccess
{
    extension(NodeOptions options)
    {
        /// <summary>The mode in effect. Another feature may require tunnels.</summary>
        public RoutingMode RoutingMode => options.RoutesDirectly ? options.Get<RoutingOptions>().Mode : RoutingMode.Tunnel;

        public NodeOptions WithRoutingMode(RoutingMode mode) => options.With(new RoutingOptions(mode)) with { RoutesDirectly = mode != RoutingMode.Tunnel };
    }
}
