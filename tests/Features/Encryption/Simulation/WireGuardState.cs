using System.Collections.Immutable;
using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>A simulated kernel's WireGuard. It outlives the agent, and shakes hands with the other machines' when it is looked at.</summary>
internal sealed class WireGuardState(SimulationRun run, SimulatedMachine machine)
{
    /// <summary>The worst case: only the responder of an idle pair sends, and the keys expire between two of its keepalives.</summary>
    private static readonly TimeSpan RekeyAfter = TimeSpan.FromSeconds(190);

    private static readonly WireGuardSetup s_none = new([], [], IsStrict: false, []);

    private readonly Dictionary<SessionKeys, (TimeSpan At, DateTimeOffset WallTime)> _handshakes = [];

    public WireGuardSetup Setup { get; private set; } = s_none;

    private MachineNetwork Network => machine.Spec.Network;

    private IpAddress Vtep => IpAddress.Parse(machine.Spec.Vtep);

    private ImmutableHashSet<IpAddress> Encrypted => [.. Setup.Sessions.Where(session => session.IsActive).SelectMany(session => session.Vteps)];

    public void Reboot() => Apply(s_none);

    /// <returns>Whether anything has changed.</returns>
    public bool Apply(WireGuardSetup setup)
    {
        var hasChanged = !Describe(setup).SequenceEqual(Describe(Setup));
        Setup = setup;
        foreach (var gone in _handshakes.Keys.Except(setup.Sessions.Select(session => session.Keys)).ToList())
            _handshakes.Remove(gone);
        return hasChanged;

        static IEnumerable<string> Describe(WireGuardSetup of) =>
            [$"{of.IsStrict}", .. of.Keys.Select(key => $"{key.Key}"), .. of.Sessions.Select(s => $"{s.Keys} {s.Vteps[0]} {s.IsActive} {s.HasKeepalive}")];
    }

    private (TimeSpan At, DateTimeOffset WallTime) Now => (run.Loop.Now, machine.Agent.Process.Time.GetUtcNow());

    public WireGuardStatus Read() => new([.. Setup.Keys.Select(key => key.Key.PublicKey)],
        Setup.Sessions.ToImmutableDictionary(session => session.Keys,
            session => new SessionStatistics(WireGuardLayout.NameOf(session.Device), null, LastHandshake(session), 0, 0)),
        Encrypted, Setup.IsStrict, Setup.IsStrict) { GuardedVteps = Encrypted };

    /// <summary>What becomes of a tunnel packet to another machine.</summary>
    public Delivery Send(WireGuardState to) => Setup.Sessions.FirstOrDefault(session => session.IsActive && session.Vteps.Contains(to.Vtep)) is { } sending
        ? FindOtherEnd(sending) is null ? Delivery.Lost : Delivery.Encrypted
        : Setup.IsStrict ? Delivery.Lost : to.Setup.IsStrict ? Delivery.RefusedPlaintext : Delivery.Plaintext;

    private DateTimeOffset? LastHandshake(PeerSession session)
    {
        if (FindOtherEnd(session) is var (peer, reverse) && (session.HasKeepalive || reverse.HasKeepalive)
            && !(_handshakes.TryGetValue(session.Keys, out var last) && run.Loop.Now - last.At < RekeyAfter))
            (_handshakes[session.Keys], peer._handshakes[reverse.Keys]) = (Now, peer.Now);
        return _handshakes.TryGetValue(session.Keys, out var known) ? known.WallTime : null;
    }

    private (WireGuardState Peer, PeerSession Session)? FindOtherEnd(PeerSession session)
    {
        var peer = Network.Machines.FirstOrDefault(m => m.HasPower && Network.IsPluggedIn(m) && m.WireGuard.Vtep == session.Vteps[0]);
        var reverse = peer?.WireGuard.Setup.Sessions.FirstOrDefault(s => s.OwnKey == session.PeerKey && s.PeerKey == session.OwnKey && s.Vteps.Contains(Vtep));
        return reverse is not null && Network.IsPluggedIn(machine) && session.EndpointPort == peer!.Encryption.Port + reverse.Device
            && !Network.BlockedPorts.Contains(session.EndpointPort) && !Network.BlockedPorts.Contains(reverse.EndpointPort) ? (peer!.WireGuard, reverse) : null;
    }
}
