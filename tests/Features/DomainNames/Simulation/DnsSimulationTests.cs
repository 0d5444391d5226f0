using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;
using Microsoft.Extensions.Logging;

namespace Fabric.Simulation;

/// <summary>Two pods resolve names while their agent is killed between answers, flows and journal, is stopped, and hangs, and while its disk fails.</summary>
[Trait("Feature", "domain-names")]
public sealed partial class DnsSimulationTests
{
    [Fact]
    public void A_released_answer_keeps_its_flow_through_crashes_and_no_other_address_has_one() => Seeds.RunParallel(
        $"{nameof(DnsSimulationTests)}.{nameof(A_released_answer_keeps_its_flow_through_crashes_and_no_other_address_has_one)}", 200,
        run => new Scenario(run).Play());

    [Fact]
    public void A_flood_of_new_addresses_is_read_within_its_budget_and_delays_no_other_pod() => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(A_flood_of_new_addresses_is_read_within_its_budget_and_delays_no_other_pod)}", 2,
        run => new Scenario(run).Flood());

    [Fact]
    public void Only_the_flooding_pod_is_throttled_and_longer_while_it_goes_on() => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(Only_the_flooding_pod_is_throttled_and_longer_while_it_goes_on)}", 1, run => new Scenario(run).Throttle());

    [Fact]
    public void A_pod_keeps_its_share_of_a_busy_agents_queue() => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(A_pod_keeps_its_share_of_a_busy_agents_queue)}", 1, run => new Scenario(run).FillInbox());

    [Fact]
    public void A_mapped_address_counts_like_an_A_record_and_displaces_none() => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(A_mapped_address_counts_like_an_A_record_and_displaces_none)}", 1, run => new Scenario(run).MapAddresses());

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_TCP_connection_counts_while_its_framing_is_known_and_is_reset_afterwards(bool v6) => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(A_TCP_connection_counts_while_its_framing_is_known_and_is_reset_afterwards)}", 2,
        run => new Scenario(run).LoseFraming(v6));

    private sealed partial class Scenario
    {
        private const int Steps = 300;

        private static readonly IpAddress s_trusted = IpAddress.Parse("10.96.0.10"), s_untrusted = IpAddress.Parse("192.0.2.53");
        private static readonly IpAddress s_trustedV6 = IpAddress.Parse("fd00:96::a");
        private static readonly DnsOptions s_options = new(false, [s_trusted, s_trustedV6], false, TimeSpan.FromSeconds(5), 100, 1000, Retention.Default);
        private static readonly int[] s_ttls = [0, 1, 30, 600];
        private static readonly uint[] s_ports = [11, 12];

        private readonly SimulationRun _run;
        private readonly DnsBridge _bridge;
        private readonly MemoryJournal _disk = new();

        /// <summary>By the messages' ids.</summary>
        private readonly List<Sent> _sent = [];
        private readonly List<byte> _deliveredTcpFlags = [];
        private readonly Dictionary<(IpAddress, IpAddress), TimeSpan> _promised = [];
        private readonly HashSet<SimulatedProcess> _stopped = [];
        private DiskFaults _faults;
        private (SimulatedProcess Process, CancellationTokenSource Stop)? _agent;
        private DnsRecorder? _recorder;
        private AnswerLearner? _learner;
        private TimeSpan _lastRunning, _clockOffset;
        private int _incarnation;

        public Scenario(SimulationRun run)
        {
            _run = run;
            _bridge = new DnsBridge(run, Delivered) { CrashRate = 0.005 + run.Rate("crash", 0.05) };
            _faults = new DiskFaults { AppendLost = run.Rate("append lost", 0.1), AnswerLost = run.Rate("answer lost", 0.1) };
        }

        public void Play()
        {
            for (var step = 0; step < Steps; step++)
            {
                Disturb();
                Check();
                Answer();
                _run.Loop.RunFor(_run.Random.UpTo(TimeSpan.FromMilliseconds(_run.Random.Chance(0.8) ? 20 : 3000)));
                Check();
            }

            // An agent with a sound disk takes over.
            (_bridge.CrashRate, _faults) = (0, DiskFaults.None);
            _agent?.Process.Crash();
            _lastRunning = _run.Loop.Now;
            Start();
            for (var minute = 0; minute < 11; minute++)
            {
                _run.Loop.RunFor(TimeSpan.FromMinutes(1));
                Check();
            }

            _run.Check(_sent.Any(sent => sent.WasReleased), "no answer was held");
            _run.Check(_sent.All(sent => sent.HasArrived || sent.WasHeld && (sent.IsSoonAfterCrash || !_stopped.Contains(sent.Agent))),
                "an answer was lost although no agent was killed");
            _run.Check(!_bridge.Allowed.Any(), "a flow has outlived its answer");
            var recorded = DnsHistory.Instance.ReadAsync(_disk, long.MaxValue, default);
            _run.Check(recorded.IsCompleted && AnswersOf((DnsState)recorded.Result.State).SetEquals(AnswersOf(_recorder!.State)), "the journal differs");
        }

        public void Flood()
        {
            const int Answers = 200, Addresses = 50;
            StartWithoutFaults();

            var first = IpAddress.Parse("198.18.0.0");
            foreach (var targets in Enumerable.Range(0, Answers * Addresses).Select(number => first.Plus((uint)number)).Chunk(Addresses))
                Send(s_ports[0], s_trusted, "flood.allowed.test", ttl: 30, counts: false, targets);
            Send(s_ports[1], s_trusted, "quiet.allowed.test", ttl: 30, counts: true, first);
            _run.Loop.RunFor(TimeSpan.FromMilliseconds(20));
            _run.Check(_sent[^1].WasReleased && !_sent[^2].HasArrived, "the other pod's answer waits behind the flood");

            _run.Loop.RunFor(TimeSpan.FromMilliseconds(1100));
            _run.Check(_sent.All(sent => sent.WasReleased), "an answer is held for more than a second");
            // The burst is one second's budget. The answers waited for 1 s at least, and for 1.12 s at most.
            var read = (Answers - _learner!.Statistics.Unread) * Addresses;
            _run.Check(read >= 2 * AddressBudget.PerSecond && read <= 2.12 * AddressBudget.PerSecond + Addresses, $"{read} addresses were read");
        }

        public void Throttle()
        {
            StartWithoutFaults();

            foreach (var pause in (double[])[0.5, 1, 2.5, 60, 1])
            {
                SendBurst(s_ports[0], 2 * FloodThrottle.MaxBacklog);
                SendBurst(s_ports[1], FloodThrottle.MaxBacklog - 1);
                _run.Loop.RunFor(TimeSpan.FromSeconds(pause));
            }

            Assert.Equal([(s_ports[0], 1), (s_ports[0], 2), (s_ports[0], 4), (s_ports[0], 1)], _bridge.Throttles);
        }

        public void FillInbox()
        {
            StartWithoutFaults();

            SendBurst(s_ports[0], 9000);
            SendBurst(s_ports[1], PacketInbox.Share);
            _run.Loop.RunFor(TimeSpan.FromMilliseconds(100));

            _run.Check(_sent[^PacketInbox.Share..].All(sent => sent.WasReleased), "the flood has displaced another pod's answers");
        }

        public void MapAddresses()
        {
            StartWithoutFaults();

            Resolve(ttl: 300, "198.18.0.1", "198.18.0.2");
            Resolve(ttl: 1, "::ffff:198.18.0.2", "::ffff:198.18.0.3", "::ffff:198.18.0.4");
            Resolve(ttl: 300, "::ffff:198.18.0.5", "::ffff:10.96.0.1", "::ffff:0.0.0.0", "2001:db8::1");
            Resolve(ttl: 1, "198.18.0.5");
            Resolve(ttl: 300, "198.18.0.4");
            Assert.Equal("198.18.0.1 198.18.0.2 198.18.0.3 198.18.0.4 198.18.0.5 2001:db8::1", AllowedTargets());

            _run.Loop.RunFor(TimeSpan.FromSeconds(10));
            Assert.Equal("198.18.0.1 198.18.0.2 198.18.0.4 198.18.0.5 2001:db8::1", AllowedTargets());

            void Resolve(int ttl, params string[] targets)
            {
                Send(s_ports[0], s_trusted, "a.allowed.test", ttl, counts: false, [.. targets.Select(target => IpAddress.Parse(target))]);
                _run.Loop.RunFor(TimeSpan.FromMilliseconds(20));
            }
        }

        public void LoseFraming(bool v6)
        {
            var (next, target) = (0u, IpAddress.Parse(v6 ? "2001:db8::" : "198.18.0.0"));
            StartWithoutFaults();
            Forward(DnsFrames.Syn | DnsFrames.Ack, []);
            Expect(counts: true);

            // An answer that overflows the pod's queue allows nothing, but the framing stays known.
            for (var packet = 0; packet < 1100; packet++)
                Forward(DnsFrames.Ack, []);
            Forward(DnsFrames.Ack, NextAnswer());
            _run.Loop.RunFor(TimeSpan.FromSeconds(1));
            _run.Check(_learner!.Statistics.Unread > 0, "the queue did not overflow");
            Expect(counts: true);

            // The new agent can't tell an answer from the content of a TXT record.
            _agent!.Value.Process.Crash();
            StartWithoutFaults();
            Expect(counts: false);
            Forward(DnsFrames.Syn | DnsFrames.Ack, []);
            Expect(counts: true);

            // While the lease has lapsed, the pod may connect again from the same port, and the agent may miss it.
            Hang(() => { });
            Expect(counts: false);
            Hang(() => Forward(DnsFrames.Syn | DnsFrames.Ack, []));
            Expect(counts: false);
            Forward(DnsFrames.Syn | DnsFrames.Ack, []);
            Expect(counts: true);

            byte[] NextAnswer() =>
                DnsWire.Framed(DnsWire.Answer(DnsWire.Query("a.allowed.test", v6), DnsWire.Address(null, (target = target.Plus(1)).ToIPAddress(), 300)));

            void Forward(byte flags, byte[] data)
            {
                _bridge.Forward(s_ports[0], DnsFrames.Tcp((v6 ? s_trustedV6 : s_trusted).ToIPAddress(), next, flags, data), isTrusted: true);
                next += (flags & DnsFrames.Syn) != 0 ? 1 : (uint)data.Length;
            }

            void Hang(Action meanwhile)
            {
                _agent!.Value.Process.Pause();
                _run.Loop.RunFor(TimeSpan.FromSeconds(1 + DnsFlows.LeaseSeconds));
                meanwhile();
                _agent.Value.Process.Resume();
                _run.Loop.RunFor(TimeSpan.FromSeconds(1));
            }

            void Expect(bool counts)
            {
                _run.Loop.RunFor(TimeSpan.FromMilliseconds(20));
                _deliveredTcpFlags.Clear();
                Forward(DnsFrames.Ack, NextAnswer());
                _run.Loop.RunFor(TimeSpan.FromMilliseconds(20));
                _run.Check(_bridge.Allowed.Any(ends => ends.Target == target) == counts, $"{target} is {(counts ? "not " : "")}allowed");
                Assert.Equal(counts ? [DnsFrames.Ack] : [DnsFrames.Rst, DnsFrames.Ack], _deliveredTcpFlags);
            }
        }

        private static HashSet<(AttachmentId, DnsAnswer)> AnswersOf(DnsState state) => [.. state.Pods.SelectMany(p => p.Value.All.Select(a => (p.Key, a)))];

        private static IpAddress AddressOf(uint port, bool v6) => IpAddress.Parse(v6 ? $"fd00:10:244::{port}" : $"10.244.1.{port}");

        /// <summary>A node whose two pods may reach *.allowed.test.</summary>
        private static NodeState State()
        {
            var bridge = new BridgeEvent.BridgeConfigured("br-fabric", "system", 1, new InterfaceName("fabric-gw"), MacAddress.LocallyAdministered(1), new(2),
                new InterfaceName("fabric-tun"), new(1), OverlayKind.Vxlan, 4789, new Vni(1), 1450, 4011, [], [], [],
                ServiceCidrs: [Cidr.Parse("10.96.0.0/16")]);
            var rule = new PolicyRule(1, new("NetworkPolicy", "shop", "all"), "egress-domains", PolicyDirection.Egress, PolicyTier.NetworkPolicy, 0,
                PolicyAction.Accept, null, [], null) { Domain = "*.allowed.test", DomainLabel = 1 };
            var state = NodeState.Initial with
            {
                Ordering = 1,
                Bridge = NodeState.Initial.Bridge with { Configured = bridge },
                Ports = s_ports.Select(PortOf).ToImmutableSortedDictionary(port => port.Request!.Attachment, port => port),
            };
            return state.With(PolicyState.Empty.Apply(1,
                new PoliciesChanged("a test", [rule], [], [], [], [.. s_ports.Select(p => new PodPolicies("shop", $"p{p}", null, false, false, true, [new(1)]))], [])));

            static PortState PortOf(uint port) => PortState.Absent
                .Apply(new PortEvent.AttachmentRequested(AttachmentId.Parse($"p{port}/eth0"), new NetworkName("pods"), "", new SandboxRef("/none", 4, port),
                    new InterfaceName($"fab{port}"), MacAddress.LocallyAdministered(port), 1450, new PodRef("shop", $"p{port}", ""), Bridge.Id("br-fabric"),
                    [], [], "none", [new(AddressOf(port, false), 24), new(AddressOf(port, true), 64)], [], 1, "boot"))
                .Apply(new PortEvent.OfPortAssigned(new((ushort)port)));
        }

        private string AllowedTargets() => string.Join(' ', _bridge.Allowed.Select(ends => ends.Target).Order());

        private void StartWithoutFaults()
        {
            (_bridge.CrashRate, _faults) = (0, DiskFaults.None);
            Start();
            _run.Loop.RunFor(TimeSpan.FromSeconds(1));
        }

        private void Disturb()
        {
            if (_agent is not { Process: { IsAlive: true } process, Stop: var stop })
            {
                if (_agent is null || _run.Random.Chance(0.2))
                    Start();
            }
            else if (process.IsPaused && _run.Random.Chance(0.2))
            {
                process.Resume();
            }
            else if (_run.Random.Chance(0.01))
            {
                process.Pause();
            }
            else if (_run.Random.Chance(0.01))
            {
                process.Post(_ => stop.Cancel(), null);
            }
        }

        private void Answer()
        {
            var (port, v6, isAllowed) = (_run.Random.Pick(s_ports), _run.Random.Chance(0.5), _run.Random.Chance(0.8));
            var (resolver, ttl) = (_run.Random.Chance(0.9) ? s_trusted : s_untrusted, _run.Random.Pick(s_ttls));
            var target = IpAddress.Parse(v6 ? "2001:db8::" : "198.51.100.0").Plus((uint)_run.Random.Between(1, 40));
            Send(port, resolver, $"n{_run.Random.Below(3)}.{(isAllowed ? "allowed" : "other")}.test", ttl, isAllowed && resolver == s_trusted, target);
        }

        private void SendBurst(uint port, int answers)
        {
            for (var answer = 0; answer < answers; answer++)
                Send(port, s_trusted, "a.allowed.test", ttl: 300, counts: false, IpAddress.Parse("198.18.0.1"));
        }

        private void Send(uint port, IpAddress resolver, string name, int ttl, bool counts, params IpAddress[] targets)
        {
            var query = DnsWire.Query(name, targets[0].IsV6, (ushort)_sent.Count);
            _sent.Add(new Sent((AddressOf(port, targets[0].IsV6), targets[0]), counts, ttl, _run.Loop.Now, _agent!.Value.Process, _bridge.IsHolding)
            {
                IsSoonAfterCrash = !_bridge.IsConnected,
            });
            var answer = DnsWire.Answer(query, [.. targets.Select(target => DnsWire.Address(null, target.ToIPAddress(), (uint)ttl))]);
            _bridge.Forward(port, DnsFrames.Udp(resolver.ToIPAddress(), answer), resolver == s_trusted);
        }

        private void Delivered(uint port, ReadOnlyMemory<byte> frame, bool isReleased)
        {
            if (IpPacket.Read(frame) is { Protocol: PortRange.Tcp } segment)
            {
                _deliveredTcpFlags.Add(segment.Payload.Span[13]);
                return;
            }

            var sent = _sent[frame.Span[42] << 8 | frame.Span[43]];
            _run.Check(!sent.HasArrived && sent.Ends.Source == AddressOf(port, sent.Ends.Source.IsV6), "an answer arrived twice, or at another pod");
            (sent.HasArrived, sent.WasReleased) = (true, isReleased);
            if (!isReleased || !sent.Counts)
                return;

            _run.Check(_bridge.Allowed.Contains(sent.Ends), $"the answer for {sent.Ends} was released before its flow");
            var until = sent.At + TimeSpan.FromSeconds(sent.Ttl) + s_options.GracePeriod;
            _promised[sent.Ends] = new[] { until, _promised.GetValueOrDefault(sent.Ends) }.Max();
        }

        private void Check()
        {
            var allowed = _bridge.Allowed.ToHashSet();
            foreach (var (ends, _) in _promised.Where(promise => promise.Value > _run.Loop.Now))
                _run.Check(allowed.Contains(ends), $"{ends} lost its flow before its answer expired");
            _run.Check(allowed.IsSubsetOf(_sent.Where(sent => sent.Counts).Select(sent => sent.Ends)), "an address has a flow without an answer that counts");

            if (_agent is { Process: { IsAlive: true, IsPaused: false } })
                _lastRunning = _run.Loop.Now;
            _run.Check(!_bridge.IsHolding || _run.Loop.Now - _lastRunning < TimeSpan.FromSeconds(3 + DnsFlows.LeaseSeconds), "answers wait for no agent");
        }

        private void Start()
        {
            var (process, stop) = (_run.Loop.Start($"agent.{++_incarnation}"), new CancellationTokenSource());
            _agent = (process, stop);
            process.Time.StepWallClock(_clockOffset);
            _ = process.Run(async () =>
            {
                var (time, own, loggers) = (process.Time, new MemoryJournal(), new TraceLogger(process, _ => false));
                var fold = new NodeProjection(own, NodeEvents.Catalog, new HlcClock(time, default));
                await own.SaveSnapshotAsync(NodeStateSnapshot.Of(State()), default);
                await fold.LoadAsync(default);
                var host = new EntityHost(
                    new HostOptions { Writer = "a", Incarnation = _incarnation }, NodeEvents.Catalog, fold.Clock, time, new RecordingObserver());
                var disk = new SimulatedJournal(_disk, _run.Loop, process) { Faults = _faults };
                var recorder = _recorder = new DnsRecorder(
                    token => FeatureJournalWriter.ReadAsync(DnsHistory.Instance, disk, new NodeName("a"), s_options.Retention, host, fold.Clock, token),
                    new WorkQueues(time), loggers.CreateLogger<DnsRecorder>());
                var resolvers = new TrustedResolvers(s_options, () => [], time);
                _learner = new AnswerLearner(s_options, recorder, resolvers.Contains);
                var scanner = new ConnectionScanner(_learner, (_, _) => Task.FromResult(true), time);
                var interceptor = new DnsInterceptor(s_options, _bridge.ConnectorOf(process), _learner, recorder, resolvers, scanner, fold, time,
                    loggers.CreateLogger<DnsInterceptor>());

                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => interceptor.RunAsync(stop.Token));
                _stopped.Add(process);
                process.Crash();
            });
        }
    }

    /// <param name="Counts">Whether it is trusted, and a rule allows its name.</param>
    /// <param name="Agent">The newest one at that time.</param>
    private sealed record Sent((IpAddress Source, IpAddress Target) Ends, bool Counts, int Ttl, TimeSpan At, SimulatedProcess Agent, bool WasHeld)
    {
        /// <summary>Whether no living agent was connected, while the lease of a dead one may have lasted.</summary>
        public bool IsSoonAfterCrash { get; init; }

        public bool HasArrived { get; set; }

        public bool WasReleased { get; set; }
    }
}
