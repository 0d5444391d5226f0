using System.CommandLine;

namespace Fabric.Cli;

/// <summary>The options that locate the local Open vSwitch. They and their environment variables have the same names as the agent's.</summary>
internal sealed class SwitchOptions
{
    public Option<string> Database { get; } = CreateOption("--ovs-db", "FABRIC_OVS_DB", "unix:PATH", "unix:/var/run/openvswitch/db.sock",
        "Open vSwitch's database");

    public Option<string> RunDirectory { get; } = CreateOption("--ovs-run-dir", "FABRIC_OVS_RUN_DIR", "DIR", "/var/run/openvswitch",
        "The directory of the BRIDGE.mgmt socket");

    private static Option<string> CreateOption(string name, string variable, string helpName, string defaultValue, string description) => new(name)
    {
        Description = $"{description}, as in the agent's option; {variable} sets it too",
        HelpName = helpName,
        DefaultValueFactory = _ => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } given ? given : defaultValue,
    };
}
