using System.Collections.Immutable;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>A database with user-managed bridges, and a callback for changes to this node's rows in it.</summary>
/// <remarks>Lives on the event loop. Other ports change often, so only the rows of managed ports and their bridges are considered.</remarks>
internal sealed class WatchedBridges : IAsyncDisposable
{
    private readonly OvsdbSubscription _changes;

    public WatchedBridges(OpenVSwitchDatabase database, Action changed)
    {
        Database = database;
        _changes = database.Monitor.Subscribe(16_384);
        _ = WatchAsync(changed);
    }

    public OpenVSwitchDatabase Database { get; }

    /// <summary>The bridges of the managed ports.</summary>
    public ImmutableSortedSet<string> Bridges { get; set; } = [];

    /// <summary>The names of the managed ports, which are also the names of their devices, and of the rows of their filter bridges.</summary>
    public ImmutableSortedSet<string> Rows { get; set; } = [];

    /// <summary>Completes when the last requested change is done.</summary>
    public Task LastChange { get; set; } = Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _changes.Dispose();
        return Database.DisposeAsync();
    }

    private async Task WatchAsync(Action changed)
    {
        while (await _changes.Events.WaitToReadAsync())
        {
            var isRelevant = false;
            while (_changes.Events.TryRead(out var monitorEvent))
            {
                isRelevant |= monitorEvent switch
                {
                    OvsdbMonitorEvent.Changed change => change.Changes.Any(IsRelevant),
                    OvsdbMonitorEvent.Initial or OvsdbMonitorEvent.ConnectionLost => false,
                    _ => true,
                };
            }
            if (isRelevant)
                changed();
        }
    }

    private bool IsRelevant(OvsdbRowChange change)
    {
        return IsWatched(NameOf(change.Before)) || IsWatched(NameOf(change.After));

        bool IsWatched(string name) => change.Table switch
        {
            "Bridge" => Bridges.Contains(name) || Rows.Contains(name),
            "Port" or "Interface" => Rows.Contains(name),
            "Mirror" => true,
            _ => false,
        };
    }

    private static string NameOf(OvsdbRow? row) => row?["name"].Text ?? "";
}
