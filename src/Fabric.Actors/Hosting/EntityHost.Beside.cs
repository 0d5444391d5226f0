using Akka.Actor;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Hosts that share one actor system, and how a host ends.</summary>
public sealed partial class EntityHost
{
    private readonly SortedDictionary<string, IActorRef> _supervisors = new(StringComparer.Ordinal);
    private readonly List<EntityHost> _beside = [];
    private readonly CancellationTokenSource _life = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends the calls to a journal that is not the node's own.</summary>
    internal CancellationToken Life => _first == this ? CancellationToken.None : _life.Token;

    /// <summary>Starts a host for entities of another journal in this one's actor system. It ends with this one at the latest.</summary>
    /// <param name="place">The name of their supervisor. No other living host may have it.</param>
    /// <param name="options">Null: the same writer and limits as this host.</param>
    public EntityHost StartBeside(string place, EventCatalog catalog, HostOptions? options = null)
    {
        var host = new EntityHost(_first, place, options ?? Options, catalog, Clock, Time, new SecondaryHostObserver(Observer));
        _first._beside.Add(host);
        return host;
    }

    public void Dispose()
    {
        if (HasEnded)
            return;
        HasEnded = true;
        foreach (var host in _beside.ToArray())
            host.Dispose();
        _passivation.Dispose();
        _deadlines.Dispose();
        // The actors stop in the order of their ids. Akka would stop them in its hash table's order, which no seed can reproduce.
        foreach (var slot in _slots.Values)
            (slot.Actor as IInternalActorRef)?.Stop();
        _life.Cancel();
        _first._beside.Remove(this);
        if (_first == this)
            _ = System.Terminate();
        // A supervisor that ends with the whole system does not tell which actors have stopped.
        if (_first.HasEnded)
            _stopped.TrySetResult();
        else
            Stopped();
    }

    /// <summary>Ends the host, and returns when its last actor has stopped.</summary>
    public Task StopAsync()
    {
        Dispose();
        return _stopped.Task;
    }

    /// <summary>Called when one of the actors of an ended host has stopped.</summary>
    internal void Stopped()
    {
        if (!_slots.Values.Any(s => s.IsAlive))
            _stopped.TrySetResult();
    }

    // A supervisor stays when its host ends: the next host at that place needs the name at once.
    private IActorRef SupervisorAt(string place)
    {
        if (!_first._supervisors.TryGetValue(place, out var supervisor))
            _first._supervisors[place] = supervisor = System.ActorOf(Props.Create(() => new EntitySupervisor()), place);
        return supervisor;
    }
}
