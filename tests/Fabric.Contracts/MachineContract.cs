using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Contracts;

/// <summary>What the cluster relies on in a machine, real or simulated: how it holds floating addresses, and how others see that it lives.</summary>
public abstract class MachineContract
{
    private static readonly TimeSpan s_long = TimeSpan.FromHours(1);

    private static readonly IpAddress s_first = IpAddress.Parse("192.0.2.50"), s_second = IpAddress.Parse("192.0.2.51"),
        s_third = IpAddress.Parse("2001:db8:2::50");

    /// <summary>Runs a test beside a machine; the simulated one runs it for many seeds.</summary>
    protected abstract Task RunOnMachineAsync(Func<MachineBench, Task> test, string name);

    private Task RunAsync(Func<MachineBench, Task> test, [CallerMemberName] string name = "") => RunOnMachineAsync(test, name);

    [SkippableFact]
    public Task A_host_has_exactly_the_last_requested_addresses_and_the_next_agent_finds_them() => RunAsync(async bench =>
    {
        var addresses = bench.NewAddresses();
        Assert.Empty(await ReadAsync(addresses));

        await HoldAsync(addresses, s_long, s_third, s_first);
        Assert.Equal([s_first, s_third], await ReadAsync(addresses));
        Assert.Equal([s_first, s_third], await ReadAsync(bench.NewAddresses()));

        await HoldAsync(bench.NewAddresses(), s_long, s_second, s_third, s_third);
        Assert.Equal([s_second, s_third], await ReadAsync(addresses));

        await HoldAsync(addresses, s_long);
        Assert.Empty(await ReadAsync(addresses));
    });

    [SkippableFact]
    public Task Addresses_expire_after_the_agent_dies() => RunAsync(async bench =>
    {
        await HoldAsync(bench.NewAddresses(), s_long, s_first, s_third);
        await HoldAsync(bench.NewAddresses(), IVirtualIpDriver.MinLifetime, s_first, s_third);

        var next = bench.NewAddresses();
        await bench.EventuallyAsync(async () => (await ReadAsync(next)).Length == 0, "nobody renews, and the machine holds nothing");
    });

    [SkippableFact]
    public Task An_address_of_the_host_itself_is_refused_and_the_others_are_added() => RunAsync(async bench =>
    {
        var addresses = bench.NewAddresses();

        var refused = await Assert.ThrowsAsync<KernelException>(() => HoldAsync(addresses, s_long, bench.Own, s_first));

        Assert.Contains($"{bench.Own} can't be configured", refused.Message, StringComparison.Ordinal);
        Assert.False(refused.IsTransient);
        Assert.Equal([s_first], await ReadAsync(addresses));
    });

    [SkippableFact]
    public Task A_lifetime_that_the_kernel_cannot_represent_is_refused() => RunAsync(async bench =>
    {
        var addresses = bench.NewAddresses();
        foreach (var time in new[] { TimeSpan.FromSeconds(1), Timeout.InfiniteTimeSpan, TimeSpan.MaxValue })
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => HoldAsync(addresses, time, s_first));
        Assert.Empty(await ReadAsync(addresses));
    });

    [SkippableFact]
    public Task A_running_host_answers_every_probe() => RunAsync(async bench =>
    {
        var answers = await Task.WhenAll(Enumerable.Repeat(bench.Other, 50).SelectMany(o => o).Select(o => AskAsync(bench, o, TimeSpan.FromSeconds(30))));

        Assert.All(answers, answer => Assert.Equal(PingResult.Alive, answer));
    });

    [SkippableFact]
    public Task A_powered_off_host_answers_no_probe() => RunAsync(async bench =>
    {
        bench.EndOther();

        foreach (var other in bench.Other)
            Assert.Equal(PingResult.Silent, await AskAsync(bench, other, TimeSpan.FromMilliseconds(100)));
    });

    [SkippableFact]
    public Task A_disconnected_host_reports_the_state_of_others_as_unknown() => RunAsync(async bench =>
    {
        bench.Unplug();

        foreach (var other in bench.Other)
            Assert.Equal(PingResult.Unknown, await AskAsync(bench, other, TimeSpan.FromMilliseconds(100)));
    });

    private static Task HoldAsync(IVirtualIpDriver at, TimeSpan atMost, params ImmutableArray<IpAddress> addresses) =>
        at.ConfigureAsync([.. addresses.Select(a => new VirtualIp(a))], atMost, default);

    private static async Task<IpAddress[]> ReadAsync(IVirtualIpDriver at) => [.. await at.ReadAsync(default)];

    private static Task<PingResult> AskAsync(MachineBench bench, IpAddress machine, TimeSpan within) => bench.Probe.PingAsync(machine, within, default);
}
