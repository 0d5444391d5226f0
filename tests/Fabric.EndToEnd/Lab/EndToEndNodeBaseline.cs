namespace Fabric.EndToEnd;

/// <summary>A shared node as its lab prepared it: Open vSwitch runs, and so does the same agent with the same options.</summary>
internal sealed class EndToEndNodeBaseline(EndToEndNode node)
{
    private readonly Dictionary<string, string> _options = new(node.Options);
    private readonly string? _program = node.Program;

    /// <summary>Undoes what an earlier test left changed, above all one that failed halfway. The agent is ready when this completes.</summary>
    public async Task RestoreAsync()
    {
        var wasOvsDown = node.Ovs.DatabasePid is null || node.Ovs.VswitchdPid is null;
        if (node.Ovs.DatabasePid is null)
            node.Ovs.StartDatabase();
        if (node.Ovs.VswitchdPid is null)
            node.Ovs.StartVswitchd();
        if (!node.IsServing || node.Program != _program || !node.Options.ToHashSet().SetEquals(_options))
        {
            node.Program = _program;
            node.Options.Clear();
            foreach (var (name, value) in _options)
                node.Options[name] = value;
            await node.CrashAndRestartAsync();
        }
        else if (wasOvsDown)
        {
            await node.WaitUntilReadyAsync();
        }
    }
}
