using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The integration bridge's configuration and ofports. An attachment (a pod interface) has at most one ofport, which it never shares.</summary>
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

        /// <summary>Replaces the configuration, except for the node addresses, routed CIDRs, direct MTU and reserved bytes.</summary>
        public sealed record Configure(BridgeEvent.BridgeConfigured Desired) : Command;

        /// <param name="Addresses">As <see cref="BridgeEvent.BridgeConfigured.NodeAddresses"/>.</param>
        public sealed record SetNodeAddresses(ImmutableArray<IpAddress> Addresses) : Command;

        /// <param name="Cidrs">As <see cref="BridgeEvent.BridgeConfigured.RoutedCidrs"/>.</param>
        public sealed record SetRoutedCidrs(ImmutableArray<Cidr> Cidrs) : Command;

        public sealed record SetServiceCidrs(ImmutableArray<Cidr> Cidrs) : Command;

        /// <param name="MtuBytes">As <see cref="BridgeEvent.BridgeConfigured.DirectMtuBytes"/>.</param>
        public sealed record SetDirectMtu(int? MtuBytes) : Command;

        /// <summary>Lowers the MTU by the overhead of an outer encapsulation, such as WireGuard.</summary>
        /// <param name="Bytes">As <see cref="BridgeEvent.BridgeConfigured.ReservedBytes"/>.</param>
        public sealed record ReserveMtuBytes(int Bytes) : Command;

        /// <param name="Number">The number that the port has already; null for any.</param>
        public sealed record AllocateOfPort(AttachmentId Attachment, OfPort? Number = null) : Command;

        public sealed record ReleaseOfPort(AttachmentId Attachment) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Configured : Reply;

        public sealed record OfPortGranted(OfPort OfPort) : Reply;

        public sealed record OfPortReturned : Reply;
    }

    public sealed record State(BridgeEvent.BridgeConfigured? Configured, [property: JsonPropertyName("lending")] Allocator<OfPort> Allocator);

    public string Kind => PersistenceKind;

    public string StateManifest => "bridge-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.BridgeState;

    public State Initial { get; } = new(null, Allocator<OfPort>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Configure configure => Configure(state, WithReservedBytes(
            WithRoutedCidrs(configure.Desired, state.Configured?.RoutedCidrs ?? []) with
            {
                NodeAddresses = state.Configured?.NodeAddresses, DirectMtuBytes = state.Configured?.DirectMtuBytes,
            },
            state.Configured?.ReservedBytes ?? 0)),
        Command.SetRoutedCidrs set => Configure(state, state.Configured is { } bridge ? WithRoutedCidrs(bridge, set.Cidrs) : null),
        Command.SetServiceCidrs set => Configure(state, state.Configured is { } bridge
            ? bridge with { ServiceCidrs = set.Cidrs.IsEmpty ? null : set.Cidrs }
            : null),
        Command.ReserveMtuBytes set => Configure(state, state.Configured is { } bridge ? WithReservedBytes(bridge, set.Bytes) : null),
        Command.SetDirectMtu set => Configure(state, state.Configured is { } bridge ? bridge with { DirectMtuBytes = set.MtuBytes } : null),
        Command.SetNodeAddresses set => Configure(state, state.Configured is { } configured
            ? configured with { NodeAddresses = set.Addresses.IsEmpty ? null : set.Addresses }
            : null),
        Command.AllocateOfPort allocate when state.Allocator.Allocations.TryGetValue(allocate.Attachment, out var held) =>
            Decision.AcceptAndReply(new Reply.OfPortGranted(held)),
        Command.AllocateOfPort { Number: { } number } allocate => state.Allocator.IsAllocated(number)
            ? Decision.Reject(RejectionCode.OfPortInUse, $"ofport {number} is held by {state.Allocator.Owners[number]}")
            : Assign(allocate.Attachment, number, wasQuarantined: state.Allocator.IsQuarantined(number, at)),
        Command.AllocateOfPort allocate => AssignNext(state.Allocator, allocate.Attachment, at),
        Command.ReleaseOfPort release when state.Allocator.Allocations.TryGetValue(release.Attachment, out var ofPort) =>
            Decision.AcceptAndReply(new Reply.OfPortReturned(), new BridgeEvent.OfPortFreed(release.Attachment, ofPort, at)),
        Command.ReleaseOfPort => Decision.AcceptAndReply(new Reply.OfPortReturned()),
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

    private static Decision Configure(State state, BridgeEvent.BridgeConfigured? desired) => desired is null || desired == state.Configured
        ? Decision.AcceptAndReply(new Reply.Configured())
        : Decision.AcceptAndReply(new Reply.Configured(), desired);

    private static BridgeEvent.BridgeConfigured WithReservedBytes(BridgeEvent.BridgeConfigured bridge, int bytes) =>
        bridge with { MtuBytes = bridge.MtuBytes + bridge.ReservedBytes - bytes, ReservedBytes = bytes };

    private static BridgeEvent.BridgeConfigured WithRoutedCidrs(BridgeEvent.BridgeConfigured bridge, ImmutableArray<Cidr> cidrs) =>
        bridge with { ClusterCidrs = bridge.PodCidrRanges.AddRange(cidrs), RoutedCidrs = cidrs.IsEmpty ? null : cidrs };

    private static Decision AssignNext(Allocator<OfPort> allocator, AttachmentId attachment, DateTimeOffset at)
    {
        const int Usable = FirstBfdOfPort - FirstPodOfPort;
        var start = allocator.Last is { } last ? last.Value - FirstPodOfPort + 1 : 0;
        for (var i = 0; i < Usable; i++)
        {
            var candidate = new OfPort((ushort)(FirstPodOfPort + (start + i) % Usable));
            if (!allocator.IsAllocated(candidate) && !allocator.IsQuarantined(candidate, at))
                return Assign(attachment, candidate, wasQuarantined: false);
        }
        return allocator.OldestQuarantined(static _ => true) is { } quarantined
            ? Assign(attachment, quarantined, wasQuarantined: true)
            : Decision.Reject(RejectionCode.OfPortsExhausted, $"all {Usable} port numbers of the bridge are held");
    }

    private static Decision Assign(AttachmentId attachment, OfPort ofPort, bool wasQuarantined) =>
        Decision.AcceptAndReply(new Reply.OfPortGranted(ofPort), new BridgeEvent.OfPortTaken(attachment, ofPort, wasQuarantined));
}
