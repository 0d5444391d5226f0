using System.Collections.Immutable;
using Fabric.Agent.CniSpec;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Reads ovs-cni's three plugin configurations, and sets <c>Extension</c> to an <see cref="OvsNetwork"/> or <see cref="OvsMirrors"/>.</summary>
internal sealed class OvsConfigurationReader : ConfigurationReader
{
    public override bool Serves(string type) => type is UserBridgePort.PluginType or OvsMirrors.ProducerType or OvsMirrors.ConsumerType;

    public override CniConfiguration Read(ConfigurationInput input)
    {
        var json = OvsFlatFile.ApplyDefaults(input.Command, input.Json);
        return base.Read(input) with
        {
            Extension = IsPortPlugin(input)
                ? OvsNetworkReader.Read(input.Command, json, input.Frame.Args, input.ArgsCni)
                : OvsMirrors.Read(input.Command, input.Type, json),
        };
    }

    // As in ovs-cni, CNI_ARGS wins over args.cni.
    protected override MacAddress? ArgsMac(ConfigurationInput input) => IsPortPlugin(input) && OvsNetworkReader.Arg(input.Frame.Args, "MAC") is { } given
        ? MacRule.TryParse(given, out var mac) ? mac : throw new CniJsonException("CNI_ARGS: mac", $"'{given}'", MacRule.Text)
        : base.ArgsMac(input);

    // Requested addresses are the IPAM plugin's concern.
    protected override ImmutableArray<IpAddress> Ips(ConfigurationInput input) => IsPortPlugin(input) ? [] : base.Ips(input);

    // Ignore runtimeConfig, such as host ports: the node can't reach pods on user-managed bridges.
    protected override RuntimeConfig Runtime(ConfigurationInput input) => IsPortPlugin(input) ? RuntimeConfig.None : base.Runtime(input);

    protected override int Mtu(ConfigurationInput input) => base.Mtu(input with { Json = OvsFlatFile.ApplyDefaults(input.Command, input.Json) });

    private static bool IsPortPlugin(ConfigurationInput input) => input.Type == UserBridgePort.PluginType;
}

internal static class OvsConfiguration
{
    extension(CniConfiguration configuration)
    {
        public OvsNetwork? Ovs => configuration.Extension as OvsNetwork;

        public OvsMirrors? Mirrors => configuration.Extension as OvsMirrors;

        /// <summary>Whether the IPAM plugin needs the pod's interface. It then runs after ADD creates the interface, and before DEL removes it.</summary>
        public bool IpamNeedsInterface => configuration.Ipam?.Type == "dhcp";
    }
}
