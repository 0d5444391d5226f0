using System.Net;
using System.Net.Sockets;
using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Messages;

namespace Fabric.Kernel;

[Collection(nameof(WireGuardContract))]
[Trait("Debian", "quick")]
[Trait("Feature", "encryption")]
public sealed class WireGuardOverIpv6Tests : WireGuardContract
{
    protected override async Task RunOnBenchAsync(Func<WireGuardBench, Task> test, string name)
    {
        await using var bench = new KernelWireGuardBench(isV6: true);
        await test(bench);
    }
}

/// <summary>The kernel's WireGuard as Fabric configures it, compared with <c>wg</c>.</summary>
[Collection(nameof(WireGuardContract))]
[Trait("Feature", "encryption")]
public sealed class WireGuardTests : WireGuardContract
{
    [Fact]
    [Trait("Tier", "all")]
    public async Task Among_1000_peers_a_changed_one_touches_no_other()
    {
        await using var bench = new KernelWireGuardBench(isV6: false);
        var key = await bench.Subject.CreateKeyAsync(1, default);
        var (live, random) = (bench.SessionOf(key, sends: true), new Random(1));
        PeerSession[] sessions =
        [
            live, .. Enumerable.Range(1, 999)
                .Select(i => live with { PeerKey = NewKey(), Vteps = [IpAddress.Parse("198.18.8.0").Plus((uint)i)], HasKeepalive = false }),
        ];
        await bench.ApplyAsync([key], isStrict: true, sessions);
        await bench.AcceptAtPeerAsync(live);
        await bench.AwaitHandshakeAsync(live);
        var before = Peers();
        Assert.Equal(1000, before.Length);
        var status = await bench.Subject.ReadAsync(default);
        Assert.Equal((1000, 1000), (status.RoutedVteps.Count, status.GuardedVteps.Count));

        sessions[500] = sessions[500] with { PeerKey = NewKey() };
        var changes = await bench.ApplyAsync([key], isStrict: true, sessions);

        Assert.Equal("peers of fabric-wg3: 1 added or changed, 1 removed", Assert.Single(changes));
        Assert.StartsWith($"{sessions[500].PeerKey} ", Assert.Single(Peers().Except(before)), StringComparison.Ordinal);
        Assert.Single(before.Except(Peers()));
        using var next = bench.NewAgent();
        Assert.True((await next.ReadAsync(default)).IsStrict);
        Assert.Equal(Delivery.Encrypted, await bench.SendAsync());

        WireGuardKey NewKey() => new(1, new PublicKey([.. Enumerable.Range(0, PublicKey.Bytes).Select(_ => (byte)random.Next(128))]));

        // Key, endpoint, allowed IPs, and whether there has been a handshake.
        static string[] Peers() =>
            [.. LabCommand.Run("wg", "show", "fabric-wg3", "dump").Trim().Split('\n').Skip(1).Select(line => line.Split('\t')).Select(f => $"{f[0]} {f[2]} {f[3]} {f[4] != "0"}")];
    }

    [Theory]
    [InlineData("nft delete table inet fabric-encryption")]
    [InlineData("nft flush chain inet fabric-encryption input")]
    [InlineData("nft insert rule inet fabric-encryption input accept")]
    [InlineData("nft 'add table inet fabric-encryption { flags dormant; }'")]
    [InlineData("ip rule delete priority 6413")]
    [InlineData("ip route flush table 4205838340")]
    public async Task Damage_to_strict_mode_is_seen_and_repaired_and_lets_no_plaintext_out(string damage)
    {
        await using var bench = new KernelWireGuardBench(isV6: false);
        await bench.ApplyAsync([], isStrict: true);

        LabCommand.Run("sh", "-c", damage);

        Assert.False((await bench.Subject.ReadAsync(default)).IsStrict);
        Assert.Equal(Delivery.Lost, await bench.SendAsync());
        await bench.ApplyAsync([], isStrict: true);
        Assert.True((await bench.Subject.ReadAsync(default)).IsStrict);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_earlier_routing_rule_lets_no_plaintext_out_and_is_overtaken(bool isV6)
    {
        await using var bench = new KernelWireGuardBench(isV6);
        var key = await bench.Subject.CreateKeyAsync(1, default);
        var (session, family) = (bench.SessionOf(key, sends: true), isV6 ? "-6" : "-4");
        await bench.ApplyAsync([key], isStrict: false, session);
        await bench.AcceptAtPeerAsync(session);
        await bench.AwaitHandshakeAsync(session);

        // As wg-quick adds it.
        LabCommand.Run("ip", family, "rule", "add", "table", "main", "suppress_prefixlength", "0");
        try
        {
            Assert.Equal(Delivery.Lost, await bench.SendAsync());
            using var next = bench.NewAgent();
            var status = await next.ReadAsync(default);
            Assert.Empty(status.RoutedVteps);
            Assert.Equal([bench.PeerVtep], status.GuardedVteps);
            Assert.Equal(1, status.PlaintextDrops.Sent);

            await bench.ApplyAsync([key], isStrict: false, session);
            Assert.Equal(Delivery.Encrypted, await bench.SendAsync());
            Assert.Empty(await bench.ApplyAsync([key], isStrict: false, session));
        }
        finally
        {
            LabCommand.Run("ip", family, "rule", "delete", "table", "main", "suppress_prefixlength", "0");
        }

        await bench.ApplyAsync([key], isStrict: false, session);
        Assert.StartsWith("6413:", LabCommand.Run("ip", family, "rule", "list", "table", "4205838340"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task No_ICMP_error_quotes_a_decrypted_packet(bool isV6, bool isStrict)
    {
        await using var bench = new KernelWireGuardBench(isV6);
        var session = await bench.ConnectAsync(isStrict);

        Assert.False(await bench.IsRefusedPacketQuotedAsync(session));

        LabCommand.Run("nft", "delete table inet fabric-encryption");
        Assert.True(await bench.IsRefusedPacketQuotedAsync(session));
    }

    [Fact]
    public async Task A_port_that_another_program_has_is_named()
    {
        await using var bench = new KernelWireGuardBench(isV6: false);
        using var other = new UdpClient(new IPEndPoint(IPAddress.Any, WireGuardBench.Port + 3));

        var failure = await Assert.ThrowsAsync<KernelException>(() => bench.Subject.CreateKeyAsync(1, default));

        Assert.Contains($"another program uses UDP port {WireGuardBench.Port + 3}", failure.Message, StringComparison.Ordinal);
    }

    protected override async Task RunOnBenchAsync(Func<WireGuardBench, Task> test, string name)
    {
        await using var bench = new KernelWireGuardBench(isV6: false);
        await test(bench);
    }
}
