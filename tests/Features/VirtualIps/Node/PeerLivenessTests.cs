using System.Collections.Immutable;
using Fabric.Cluster.Tests;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Node.Tests.Addresses;

/// <summary>How long a machine has been silent, by what it was asked.</summary>
[Trait("Feature", "load-balancer")]
public sealed class PeerLivenessTests : IHostProbe
{
    private static readonly NodeName A = new("a"), B = new("b");

    private readonly Dictionary<IpAddress, PingResult> _answers = [];

    [Fact]
    public void Silence_counts_from_the_last_question_that_was_answered() => Play(async (machines, time) =>
    {
        await AskAsync(machines, PingResult.Alive);
        Assert.Null(machines.UnansweredFor(A));
        await AskAsync(machines, PingResult.Silent, times: 4, time);
        Assert.Equal(4, machines.UnansweredFor(A)!.Value.TotalSeconds, 3);
        await AskAsync(machines, PingResult.Alive);
        Assert.Null(machines.UnansweredFor(A));
    });

    [Fact]
    public void A_process_that_was_paused_has_asked_too_little_to_judge() => Play(async (machines, time) =>
    {
        await AskAsync(machines, PingResult.Alive);
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        await AskAsync(machines, PingResult.Silent, times: 2, time);
        Assert.Null(machines.UnansweredFor(A));
        await AskAsync(machines, PingResult.Silent);
        Assert.NotNull(machines.UnansweredFor(A));
    });

    [Fact]
    public void A_machine_that_has_never_answered_may_be_behind_a_firewall() => Play(async (machines, time) =>
    {
        await AskAsync(machines, PingResult.Silent, times: 10, time);
        Assert.Null(machines.UnansweredFor(A));
        Assert.Null(machines.UnreachableFor(A));
        Assert.False(machines.IsReachable(A));
    });

    [Fact]
    public void Who_can_t_ask_has_no_word_and_blames_nobody() => Play(async (machines, time) =>
    {
        await AskAsync(machines, PingResult.Alive);
        await AskAsync(machines, PingResult.Unknown, times: 4, time);
        Assert.Null(machines.UnansweredFor(A));
        Assert.Equal(4, machines.UnreachableFor(A)!.Value.TotalSeconds, 3);
    });

    [Fact]
    public void Another_machine_answers_only_if_it_has_answered_the_last_question() => Play(async (machines, _) =>
    {
        (_answers[AddressOf(A)], _answers[AddressOf(B)]) = (PingResult.Silent, PingResult.Alive);
        await AskAsync(machines, A, B);
        Assert.True(machines.AnyReachableExcept(A));
        Assert.False(machines.AnyReachableExcept(B));
        _answers[AddressOf(B)] = PingResult.Silent;
        await AskAsync(machines, A, B);
        Assert.False(machines.AnyReachableExcept(A));
    });

    [Fact]
    public void Who_is_not_asked_any_more_is_forgotten() => Play(async (machines, time) =>
    {
        await AskAsync(machines, PingResult.Alive);
        await AskAsync(machines, B);
        await AskAsync(machines, PingResult.Silent, times: 5, time);
        Assert.Null(machines.UnansweredFor(A));
    });

    public Task<PingResult> PingAsync(IpAddress host, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult(_answers.GetValueOrDefault(host, PingResult.Alive));

    private static IpAddress AddressOf(NodeName node) => IpAddress.Parse(node == A ? "172.30.0.1" : "172.30.0.2");

    private static Task AskAsync(PeerLiveness machines, params NodeName[] nodes) =>
        machines.ProbeAsync(nodes.ToImmutableSortedDictionary(n => n, AddressOf), TimeSpan.FromSeconds(1), default);

    private void Play(Func<PeerLiveness, SimulatedTime, Task> act) => SimulatedLoop.Run(time => act(new PeerLiveness(this, time), time));

    /// <summary>Asks node a once a second.</summary>
    private async Task AskAsync(PeerLiveness machines, PingResult answer, int times = 1, SimulatedTime? time = null)
    {
        _answers[AddressOf(A)] = answer;
        for (; times > 0; times--)
        {
            if (time is not null)
                await Task.Delay(TimeSpan.FromSeconds(1), time);
            await AskAsync(machines, A);
        }
    }
}
