using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The integration bridge's configuration and port numbers. An attachment has at most one number, and a number at most one owner.</summary>
public sealed class Bridge : IEntity<Bridge.State>
{
    public const string PersistenceKind = "bridge";

    /// <summary>Smaller port numbers are for the bridge's own ports: tunnels, gateway, uplinks.</summary>
    public const ushort FirstPodOfPort = 64;

    /// <summary>Port numbers from here on are for the BFD ports to peers. No flow refers to them.</summary>
    public const ushort FirstBfdOfPort = 28_672;

    public static PersistenceId Id(string name) => new(PersistenceKind, name);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <remarks>The node's own addresses, the routed CIDRs, the direct MTU and the reserved bytes stay as they are.</remarks>
        public sealed record Configure(BridgeEvent.BridgeConfigured Wanted) : Command;

        /// <param name="Addresses">As <see cref="BridgeEvent.BridgeConfigured.NodeAddresses"/>.</param>
        public sealed record SetNodeAddresses(ImmutableArray<IpAddress> Addresses) : Command;

        /// <param name="Cidrs">As <see cref="BridgeEvent.BridgeConfigured.RoutedCidrs"/>.</param>
        public sealed record SetRoutedCidrs(ImmutableArray<Cidr> Cidrs) : Command;

        /// <param name="MtuBytes">As <see cref="BridgeEvent.BridgeConfigured.DirectMtuBytes"/>.</param>
        public sealed record SetDirectMtu(int? MtuBytes) : Command;

        /// <param name="Bytes">As <see cref="BridgeEvent.BridgeConfigured.ReservedBytes"/>.</param>
        public sealed record ReserveBytes(int Bytes) : Command;

        /// <param name="Number">The number that the port has already; null for any.</param>
        public sealed record TakeOfPort(AttachmentId Attachment, OfPort? Number = null) : Command;

        public sealed record FreeOfPort(AttachmentId Attachment) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Configured : Reply;

        public sealed record Taken(OfPort OfPort) : Reply;

        public sealed record Freed : Reply;
    }

    public sealed record State(BridgeEvent.BridgeConfigured? Configured, [property: JsonPropertyName("lending")] Allocator<OfPort> Allocator);

    public string Kind => PersistenceKind;

    public StreamKind StreamKind => StreamKind.Decision;

    public string StateManifest => "bridge-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.BridgeState;

    public State Initial { get; } = new(null, Allocator<OfPort>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Configure configure => Configure(state, WithReserve(
            WithRouted(configure.Wanted, state.Configured?.RoutedCidrs ?? []) with
            {
                NodeAddresses = state.Configured?.NodeAddresses, DirectMtuBytes = state.Configured?.DirectMtuBytes,
            },
            state.Configured?.ReservedBytes ?? 0)),
        Command.SetRoutedCidrs set => Configure(state, state.Configured is { } bridge ? WithRouted(bridge, set.Cidrs) : null),
        Command.ReserveBytes set => Configure(state, state.Configured is { } bridge ? WithReserve(bridge, set.Bytes) : null),
        Command.SetDirectMtu set => Configure(state, state.Configured is { } bridge ? bridge with { DirectMtuBytes = set.MtuBytes } : null),
        Command.SetNodeAddresses set => Configure(state, state.Configured is { } configured
            ? configured with { NodeAddresses = set.Addresses.IsEmpty ? null : set.Addresses }
            : null),
        Command.TakeOfPort take when state.Allocator.Held.TryGetValue(take.Attachment, out var held) =>
            Decision.AcceptAndReply(new Reply.Taken(held)),
        Command.TakeOfPort { Number: { } number } take => state.Allocator.IsHeld(number)
            ? Decision.Reject(RejectionCode.OfPortHeld, $"ofport {number} is held by {state.Allocator.Holders[number]}")
            : Assign(take.Attachment, number, wasQuarantined: state.Allocator.IsQuarantined(number, at)),
        Command.TakeOfPort take => AssignNext(state.Allocator, take.Attachment, at),
        Command.FreeOfPort free when state.Allocator.Held.TryGetValue(free.Attachment, out var ofPort) =>
            Decision.AcceptAndReply(new Reply.Freed(), new BridgeEvent.OfPortFreed(free.Attachment, ofPort, at)),
        Command.FreeOfPort => Decision.AcceptAndReply(new Reply.Freed()),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        BridgeEvent.BridgeConfigured configured => state with { Configured = configured },
        BridgeEvent.OfPortTaken taken => state with { Allocator = state.Allocator.Assign(taken.Attachment, taken.OfPort) },
        BridgeEvent.OfPortFreed freed => state with { Allocator = state.Allocator.Release(freed.Attachment, freed.OfPort, freed.At) },
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision Configure(State state, BridgeEvent.BridgeConfigured? wanted) => wanted is null || wanted == state.Configured
        ? Decision.AcceptAndReply(new Reply.Configured())
        : Decision.AcceptAndReply(new Reply.Configured(), wanted);

    private static BridgeEvent.BridgeConfigured WithReserve(BridgeEvent.BridgeConfigured bridge, int bytes) =>
        bridge with { MtuBytes = bridge.MtuBytes + bridge.ReservedBytes - bytes, ReservedBytes = bytes };

    private static BridgeEvent.BridgeConfigured WithRouted(BridgeEvent.BridgeConfigured bridge, ImmutableArray<Cidr> cidrs) =>
        bridge with { ClusterCidrs = bridge.PodCidrRanges.AddRange(cidrs), RoutedCidrs = cidrs.IsEmpty ? null : cidrs };

    private static Decision AssignNext(Allocator<OfPort> allocator, AttachmentId attachment, DateTimeOffset at)
    {
        const int Usable = FirstBfdOfPort - FirstPodOfPort;
        var start = allocator.Last is { } last ? last.Value - FirstPodOfPort + 1 : 0;
        for (var i = 0; i < Usable; i++)
        {
            var candidate = new OfPort((ushort)(FirstPodOfPort + (start + i) % Usable));
            if (!allocator.IsHeld(candidate) && !allocator.IsQuarantined(candidate, at))
                return Assign(attachment, candidate, wasQuarantined: false);
        }
        return allocator.OldestQuarantined(static _ => true) is { } quarantined
            ? Assign(attachment, quarantined, wasQuarantined: true)
            : Decision.Reject(RejectionCode.OfPortsExhausted, $"all {Usable} port numbers of the bridge are held");
    }

    private static Decision Assign(AttachmentId attachment, OfPort ofPort, bool wasQuarantined) =>
        Decision.AcceptAndReply(new Reply.Taken(ofPort), new BridgeEvent.OfPortTaken(attachment, ofPort, wasQuarantined));
}
