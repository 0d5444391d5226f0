using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Messages;

namespace Fabric.Contracts;

/// <summary>What the agent relies on in WireGuard, real or simulated.</summary>
public abstract class WireGuardContract
{
    protected abstract Task RunOnBenchAsync(Func<WireGuardBench, Task> test, string name);

    private Task RunAsync(Func<WireGuardBench, Task> test, [CallerMemberName] string name = "") => RunOnBenchAsync(test, name);

    [SkippableFact]
    public Task A_handshake_needs_both_ends_and_packets_are_encrypted_only_once_a_session_sends() => RunAsync(async bench =>
    {
        var key = await bench.Subject.CreateKeyAsync(1, default);
        var session = bench.SessionOf(key, sends: false);
        await bench.ApplyAsync([key], isStrict: false, session);
        var status = await bench.Subject.ReadAsync(default);
        Assert.Equal([key.Key.PublicKey], status.Keys);
        Assert.Null(status.Sessions[session.Keys].LastHandshake);

        await bench.AcceptAtPeerAsync(session);
        await bench.AwaitHandshakeAsync(session);
        Assert.Equal(Delivery.Plaintext, await bench.SendAsync());

        await bench.ApplyAsync([key], isStrict: false, session with { IsActive = true });
        Assert.Equal(Delivery.Encrypted, await bench.SendAsync());
        Assert.Equal([bench.PeerVtep], (await bench.Subject.ReadAsync(default)).RoutedVteps);
        Assert.Equal([bench.PeerVtep], (await bench.Subject.ReadAsync(default)).GuardedVteps);
        Assert.Empty(await bench.ApplyAsync([key], isStrict: false, session with { IsActive = true }));

        await bench.ApplyAsync([], isStrict: false);
        Assert.Equal(Delivery.Plaintext, await bench.SendAsync());
        Assert.Empty((await bench.Subject.ReadAsync(default)).Keys);
    });

    [SkippableFact]
    public Task The_old_key_carries_packets_until_the_new_one_takes_over() => RunAsync(async bench =>
    {
        var (old, next) = (await bench.Subject.CreateKeyAsync(1, default), await bench.Subject.CreateKeyAsync(2, default));
        var (before, after) = (bench.SessionOf(old, sends: true), bench.SessionOf(next, sends: false));
        await bench.ApplyAsync([old, next], isStrict: false, before, after);
        await bench.AcceptAtPeerAsync(before);
        await bench.AwaitHandshakeAsync(before);
        Assert.Equal(Delivery.Encrypted, await bench.SendAsync());

        await bench.AcceptAtPeerAsync(after);
        await bench.AwaitHandshakeAsync(after);
        Assert.Equal(Delivery.Encrypted, await bench.SendAsync());

        await bench.ApplyAsync([next], isStrict: false, after with { IsActive = true });
        Assert.Equal(Delivery.Encrypted, await bench.SendAsync());
        Assert.Equal([after.Keys], (await bench.Subject.ReadAsync(default)).Sessions.Keys);
    });

    [SkippableFact]
    public Task Strict_mode_drops_plaintext_in_both_directions_without_any_key() => RunAsync(async bench =>
    {
        await bench.ApplyAsync([], isStrict: true);
        Assert.True((await bench.Subject.ReadAsync(default)).IsStrict);
        Assert.Equal((Delivery.Lost, Delivery.RefusedPlaintext), (await bench.SendAsync(), await bench.ReceivePlaintextAsync()));
        Assert.Empty(await bench.ApplyAsync([], isStrict: true));

        await bench.ApplyAsync([], isStrict: false);
        Assert.False((await bench.Subject.ReadAsync(default)).IsStrict);
        Assert.Equal((Delivery.Plaintext, Delivery.Plaintext), (await bench.SendAsync(), await bench.ReceivePlaintextAsync()));
    });
}

/// <summary>What becomes of a tunnel packet.</summary>
public enum Delivery
{
    Encrypted,
    Plaintext,

    /// <summary>It crosses the underlay in plaintext, and the receiver drops it.</summary>
    RefusedPlaintext,

    /// <summary>It does not arrive, and is not in plaintext on the underlay.</summary>
    Lost,
}

/// <summary>A machine whose WireGuard is tested, and a peer with a key of generation 1.</summary>
public abstract class WireGuardBench
{
    public const int Port = 61_920;

    public abstract IWireGuard Subject { get; }

    public abstract IpAddress PeerVtep { get; }

    protected abstract PublicKey PeerKey { get; }

    public PeerSession SessionOf(OwnKey key, bool sends) =>
        new(new NodeName("peer"), key.Key, new WireGuardKey(1, PeerKey), [PeerVtep], Port, sends, HasKeepalive: true);

    public Task<ImmutableArray<string>> ApplyAsync(OwnKey[] keys, bool isStrict, params PeerSession[] sessions) =>
        Subject.ApplyAsync(new WireGuardSetup([.. keys], [.. sessions], isStrict, [Cidr.Parse("198.19.0.0/16"), Cidr.Parse("2001:2:0:19::/64")]), default);

    /// <summary>The peer adds its end of the session.</summary>
    public abstract Task AcceptAtPeerAsync(PeerSession session);

    public abstract Task AwaitHandshakeAsync(PeerSession session);

    /// <summary>Sends a tunnel packet to the peer.</summary>
    public abstract Task<Delivery> SendAsync();

    /// <summary>The peer sends a tunnel packet past WireGuard.</summary>
    public abstract Task<Delivery> ReceivePlaintextAsync();
}
