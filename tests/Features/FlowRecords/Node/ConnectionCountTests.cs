using System.Net;
using System.Net.Sockets;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Microsoft.Extensions.Time.Testing;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class ConnectionCountTests
{
    private readonly FakeTimeProvider _time = new(Noon);
    private readonly ConnectionSums _sums;

    public ConnectionCountTests() => _sums = new ConnectionSums(A, _time) { InternalCidrs = [Cidr.Parse("10.244.0.0/16")] };

    [Fact]
    public void A_flood_from_outside_is_summed_and_displaces_no_flow_of_the_cluster()
    {
        for (var client = 0u; client < 100_000; client++)
            _sums.Add(new ConnectionKey(0, 6, IpAddress.V4(0xc612_0000 + client), Db.Address, 443), new TrafficCounts(1), Noon);
        _sums.Add(new ConnectionKey(0, 6, Web.Address, Db.Address, 443), new TrafficCounts(1), Noon);

        var sums = _sums.Drain();
        Assert.Equal((ConnectionSums.MaxExternalAddresses + 2, 100_001), (sums.Count, sums.Sum(s => s.Value.Counts.Connections)));
        Assert.Empty(_sums.TakeLosses());
    }

    [Fact]
    public void A_port_scan_beyond_the_limit_is_counted_as_lost()
    {
        for (var port = 1; port <= 20_000; port++)
            _sums.Add(new ConnectionKey(0, 6, Web.Address, Db.Address, (ushort)port), new TrafficCounts(1), Noon);
        Assert.Equal(new ConnectionSum(Noon, Noon, new TrafficCounts(20_000 - ConnectionSums.MaxKeys)), Assert.Single(_sums.TakeLostRoutes()).Value);
    }

    [Fact]
    public void A_scanning_pod_leaves_the_others_their_flows_outcomes_and_external_addresses()
    {
        for (var target = 0u; target < 40_000; target++)
            _sums.Add(new ConnectionKey(0, 6, Web.Address, IpAddress.V4(0xc612_0000 + target), (ushort)target), new TrafficCounts(1), Noon);
        var other = new ConnectionKey(0, 6, Db.Address, IpAddress.Parse("192.0.2.1"), 443);
        _sums.Add(other, new TrafficCounts(1), Noon);
        _sums.Add(other, TrafficOutcome.Established, 1, Noon);

        Assert.Equal([other, other with { Outcome = TrafficOutcome.Established }], _sums.Drain().Keys.Where(key => key.Source == Db.Address));
    }

    [Fact]
    public async Task A_repeated_SYN_is_no_new_attempt_and_the_meters_drops_are_a_loss()
    {
        ulong dropped = 500;
        var denied = new DeniedPackets(_sums, new ConnectionIndex(), _ => Task.FromResult<ulong?>(dropped), _time);
        await denied.CountLossesAsync(default);
        foreach (var (seconds, port) in new[] { (0, 40000), (1, 40000), (0, 40001), (64, 40000), (32, 40000), (300, 40000) })
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            var match = Match.Any.With(OxmField.CtNwSrc, Web.Address.Bits).With(OxmField.CtNwDst, Db.Address.Bits).With(OxmField.CtNwProto, 6)
                .With(OxmField.CtTpSrc, (uint)port).With(OxmField.CtTpDst, 5432);
            denied.Enqueue(new PacketIn((byte)PipelineTable.IngressDefault, 0, match) { Length = 74 });
        }
        denied.ProcessQueue();
        dropped += 30;
        await denied.CountLossesAsync(default);

        Assert.Equal(new TrafficCounts(3, 0, 6, 360), Assert.Single(_sums.Drain()).Value.Counts);
        Assert.Equal((TrafficLossKind.Denied, 30), _sums.TakeLosses().Select(loss => (loss.Kind, loss.Count)).Single());
    }

    [SkippableFact]
    public void Above_the_rate_the_kernel_samples_and_the_counts_are_scaled()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        using var host = LabNamespace.Create("host");
        host.Run("nft", "table ip fab-t { chain out { type nat hook output priority 0; ip daddr 127.0.0.9 udp dport > 0 dnat to 127.0.0.1:9; }; }");
        using var network = NetworkNamespace.Open(host.NetnsPath);
        using var kernel = new KernelConnections(_sums, new OutcomeHints(), Sysctl.Proc, maxEvents: 1000, _time);
        using var socket = LabTraffic.Open(host, AddressFamily.InterNetwork, SocketType.Dgram);
        network.Run(kernel.ReadEvents);
        var port = 0;

        Assert.Equal((4000, 4u), (Second(4000), kernel.Sampling));
        Assert.Empty(_sums.TakeLosses());
        // The kernel's random numbers can't be seeded. The bounds are nine standard deviations.
        Assert.InRange(Second(4000), 3000, 5000);
        Assert.Equal((TrafficLossKind.Sampled, 4), _sums.TakeLosses().Select(loss => (loss.Kind, loss.Count)).Single());
        Assert.Equal((0, 1u), (Second(0), kernel.Sampling));

        long Second(int connections)
        {
            for (var sent = 0; sent < connections; sent++)
                socket.SendTo([0], new IPEndPoint(IPAddress.Parse("127.0.0.9"), ++port));
            _time.Advance(TimeSpan.FromSeconds(1));
            kernel.ReadEvents();
            return _sums.Drain().Sum(sum => sum.Value.Counts.Connections);
        }
    }

    [Theory]
    [InlineData("web-7d4b9c-x2x9z", "app=web,pod-template-hash=7d4b9c,version=2", "web", "app=web")]
    [InlineData("db-main-0", "controller-revision-hash=x,app.kubernetes.io/name=db,app.kubernetes.io/instance=a,team=x", "db-main",
        "app.kubernetes.io/instance=a,app.kubernetes.io/name=db")]
    [InlineData("agent-k2j4d", "controller-revision-hash=x,pod-template-generation=3,k8s-app=agent", "agent", "k8s-app=agent")]
    [InlineData("backup-29461200-abcde", "job-name=backup-29461200,batch.kubernetes.io/controller-uid=1", "backup", null)]
    [InlineData("etl-load-k3x9q", "dag_id=etl,task_id=load,run_id=manual,try_number=1,airflow-worker=7", "etl-load-k3x9q", "dag_id=etl,task_id=load")]
    [InlineData("ci", "app=ci-7f9c2ab41d,tekton.dev/taskRun=ci-run,tekton.dev/task=build", "ci", "tekton.dev/task=build")]
    [InlineData("debug-1", "run=debug-1", "debug-1", "run=debug-1")]
    public void A_workload_is_named_and_selected_by_what_its_pods_share(string pod, string labels, string workload, string? selector)
    {
        var all = labels.Split(',').Select(label => label.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
        Assert.Equal((workload, selector), (Workloads.NameOf(pod, all), Workloads.SelectorOf(all)));
    }
}
