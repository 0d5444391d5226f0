using System.CommandLine;

namespace Fabric.Cli;

/// <summary>The options that locate the local Open vSwitch. They and their environment variables have the same names as the agent's.</summary>
internal sealed class SwitchOptions
{
    public Option<string> Database { get; } = FromAgent("--ovs-db", "FABRIC_OVS_DB", "unix:PATH", "unix:/var/run/openvswitch/db.sock",
        "Open vSwitch's database");

    public Option<string> RunDirectory { get; } = FromAgent("--ovs-run-dir", "FABRIC_OVS_RUN_DIR", "DIR", "/var/run/openvswitch",
        "The directory of the BRIDGE.mgmt socket");

    private static Option<string> FromAgent(string name, string variable, string value, string otherwise, string what) => new(name)
    {
        Description = $"{what}, as in the agent's option; {variable} sets it too",
        HelpName = value,
        DefaultValueFactory = _ => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } given ? given : otherwise,
    };
}
