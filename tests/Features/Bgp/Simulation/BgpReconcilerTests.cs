using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Bgp;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Simulation;

/// <summary>A node whose BGP speaker comes and goes.</summary>
[Trait("Feature", "bgp")]
public sealed class BgpReconcilerTests
{
    private readonly SimulationRun _run = new(1);
    private readonly SimulatedBgpSpeaker _speaker = new();
    private readonly SimulatedKubernetes _kubernetes;
    private readonly SimulatedMachine _machine;

    public BgpReconcilerTests()
    {
        _kubernetes = new SimulatedKubernetes(_run);
        _kubernetes.State.Load(Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "crds"), "bgp*.yaml"));
        _machine = new SimulatedCluster(_run, 1, 0, ClusterShape.Draw(_run, 1), _kubernetes, services =>
        {
            var options = (NodeOptions)services.Last(service => service.ServiceType == typeof(NodeOptions)).ImplementationInstance!;
            _speaker.AddTo(services.AddSingleton(options.With(SimulatedBgpSpeaker.Options)));
        }).Machines[0];
        Pass(60);
    }

    private NodeLag? Lag => NodeLag.Of(_machine.Agent.Core!.Queues.GetStatus(), _run.Loop.Time.GetUtcNow());

    private BgpState State => _machine.Agent.Core!.Fold.State.Bgp;

    [Fact]
    public void The_node_lags_only_while_a_change_waits_for_the_speaker()
    {
        PutPeer(1);
        Pass(3);
        Assert.Equal(BgpSession.Established, Assert.Single(State.Sessions.Values).State);

        _speaker.IsDown = true;
        Pass(10);
        Assert.Equal((BgpSession.Unknown, null), (Assert.Single(State.Sessions.Values).State, Lag));

        PutPeer(2);
        Pass(10);
        Assert.Equal(("BGP routes and peers", "FRR does not answer"), (Assert.Single(Lag!.Kinds), Lag.Failure));

        _speaker.IsDown = false;
        Pass(5);
        Assert.Equal((2, null), (State.Sessions.Values.Count(session => session.IsEstablished), Lag));
    }

    [Fact]
    public void A_node_without_peers_and_routes_only_audits_its_speaker()
    {
        var before = _speaker.Calls;
        Pass(120);
        Assert.InRange(_speaker.Calls - before, 4, 10);
    }

    private void Pass(int seconds) => _run.Loop.RunFor(TimeSpan.FromSeconds(seconds));

    private void PutPeer(int number) => _kubernetes.Apply($$"""
        {apiVersion: fabric.cni.dev/v1alpha1, kind: BGPPeer, metadata: {name: tor-{{number}} },
         spec: {address: 192.0.2.{{number}}, localASN: 64512, peerASN: 65000} }
        """);
}
