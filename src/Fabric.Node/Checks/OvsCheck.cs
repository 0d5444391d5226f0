using Fabric.Agent.Options;
using Fabric.Messages;
using Fabric.Node.Install;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Node.Checks;

/// <summary>Checks that the node runs a supported version of Open vSwitch.</summary>
internal static class OvsCheck
{
    private const string Name = "open-vswitch";

    private static readonly Version MinVersion = new(3, 1);

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <param name="installsOvs">Whether the chart will install Open vSwitch in pods.</param>
    public static async Task<CheckResult> RunAsync(
        NodeOptions options, HostFileSystem host, bool installsOvs, TimeProvider time, CancellationToken cancellationToken)
    {
        var socket = options.OvsDb["unix:".Length..];
        var root = host.Resolve(socket) is { } found ? await ReadAsync(found, time, cancellationToken) : null;
        if (installsOvs)
        {
            return root is null ? CheckResult.Pass(Name, "will run in pods")
                : CheckResult.Fail(Name, "the node already runs Open vSwitch, and the chart would start a second one", "set ovs.enabled=false");
        }
        if (root is null)
            return CheckResult.Fail(Name, $"Open vSwitch does not answer at {socket}",
                "install and start it (apt-get install openvswitch-switch), or set ovs.enabled=true");
        // ovs-vswitchd fills this column in when it connects.
        if (root.DatapathTypes.IsEmpty)
            return CheckResult.Fail(Name, "ovsdb-server runs, but ovs-vswitchd has never connected to it", "start ovs-vswitchd");
        return !Version.TryParse(root.Version?.Split('-')[0], out var version) ? CheckResult.Pass(Name, "running; OVSDB reports no version")
            : version < MinVersion
                ? CheckResult.Fail(Name, $"Open vSwitch {version} is too old", $"install {MinVersion} or later, or remove it and set ovs.enabled=true")
            : CheckResult.Pass(Name, $"version {version}");
    }

    private static async Task<OpenVSwitchRow?> ReadAsync(string socket, TimeProvider time, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(Timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            await using var database = await OpenVSwitchDatabase.ConnectAsync($"unix:{socket}", time, cancellation: linked.Token);
            return database.View.Root;
        }
        catch (Exception e) when (e is OvsdbException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
