using System.Collections.Immutable;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>A database with bridges that are not Fabric's, and who wants to hear when something of this node's changes there.</summary>
/// <remarks>Lives on the event loop. Other ports come and go often, so only the rows of kept ports and their bridges count.</remarks>
internal sealed class WatchedBridges : IAsyncDisposable
{
    private readonly OvsdbSubscription _changes;

    public WatchedBridges(OpenVSwitchDatabase database, Action changed)
    {
        Database = database;
        _changes = database.Monitor.Subscribe(16_384);
        _ = FollowAsync(changed);
    }

    public OpenVSwitchDatabase Database { get; }

    /// <summary>The bridges of the ports that are kept.</summary>
    public ImmutableSortedSet<string> Bridges { get; set; } = [];

    /// <summary>The names of these ports, and so of their interfaces.</summary>
    public ImmutableSortedSet<string> Ports { get; set; } = [];

    /// <summary>Completes when the last change that was asked for is done.</summary>
    public Task LastChange { get; set; } = Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _changes.Dispose();
        return Database.DisposeAsync();
    }

    private async Task FollowAsync(Action changed)
    {
        while (await _changes.Events.WaitToReadAsync())
        {
            var concerns = false;
            while (_changes.Events.TryRead(out var happened))
            {
                concerns |= happened switch
                {
                    OvsdbMonitorEvent.Changed change => change.Changes.Any(Concerns),
                    OvsdbMonitorEvent.Initial or OvsdbMonitorEvent.ConnectionLost => false,
                    _ => true,
                };
            }
            if (concerns)
                changed();
        }
    }

    private bool Concerns(OvsdbRowChange change)
    {
        var names = change.Table switch
        {
            "Bridge" => Bridges,
            "Port" or "Interface" => Ports,
            _ => [],
        };
        return names.Contains(NameOf(change.Before)) || names.Contains(NameOf(change.After));
    }

    private static string NameOf(OvsdbRow? row) => row?["name"].Text ?? "";
}
