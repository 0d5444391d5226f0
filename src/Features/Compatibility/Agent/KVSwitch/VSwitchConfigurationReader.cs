using Fabric.Agent.CniSpec;

namespace Fabric.Compatibility.Agent;

/// <summary>Reads configurations of k-vswitch, whose pods attach to Fabric's own bridge.</summary>
internal sealed class VSwitchConfigurationReader : ConfigurationReader
{
    public override bool Serves(string type) => type == "k-vswitch-cni";

    public override CniConfiguration Read(ConfigurationInput input) =>
        base.Read(input) with { IsDefaultGateway = ReadOrDefault(input.Command, () => CniJson.Bool(input.Json, "isDefaultGateway"), false) };

    // Ignore the key mtu: k-vswitch ignores it too, and existing configurations have values that are too large for a tunnel.
    protected override int Mtu(ConfigurationInput input) => 0;
}
