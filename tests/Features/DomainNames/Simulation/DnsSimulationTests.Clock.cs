using Fabric.DomainNames;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Simulation;

public sealed partial class DnsSimulationTests
{
    [Fact]
    public void Answers_and_aliases_keep_their_TTL_when_the_clock_steps_back() => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(Answers_and_aliases_keep_their_TTL_when_the_clock_steps_back)}", 1, run => new Scenario(run).StepBack());

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_start_keeps_no_expiry_from_a_clock_that_was_ahead(bool isOnlyExtended) => Seeds.Run(
        $"{nameof(DnsSimulationTests)}.{nameof(A_start_keeps_no_expiry_from_a_clock_that_was_ahead)}", 1,
        run => new Scenario(run).StepBackWhileStopped(isOnlyExtended));

    private sealed partial class Scenario
    {
        private static readonly TimeSpan s_step = TimeSpan.FromDays(30);

        public void StepBack()
        {
            StartWithoutFaults();
            StepClock(s_step);
            Receive("a.allowed.test", DnsWire.Alias(null, "edge.test", 30), Record("edge.test", "198.18.0.1"), Record("edge.test", "2001:db8::1"));
            _run.Loop.RunFor(TimeSpan.FromSeconds(10));

            StepClock(-s_step);

            _run.Loop.RunFor(TimeSpan.FromSeconds(24));
            Assert.Equal("198.18.0.1 2001:db8::1", AllowedTargets());
            _run.Loop.RunFor(TimeSpan.FromSeconds(2));
            Receive("edge.test", Record("edge.test", "198.18.0.2"));
            Assert.Empty(AllowedTargets());
        }

        public void StepBackWhileStopped(bool isOnlyExtended)
        {
            StartWithoutFaults();
            StepClock(isOnlyExtended ? TimeSpan.Zero : s_step);
            Receive("a.allowed.test", Record("a.allowed.test", "198.18.0.1"));
            Restart(s_step);
            // A renewal that changes the chain journals the extended expiry.
            if (isOnlyExtended)
                Receive("a.allowed.test", DnsWire.Alias(null, "edge.test", 30), Record("edge.test", "198.18.0.1"));

            Restart(TimeSpan.Zero);

            Assert.Equal("198.18.0.1", AllowedTargets());
            _run.Loop.RunFor(TimeSpan.FromMinutes(10) + s_options.GracePeriod);
            Assert.Empty(AllowedTargets());
            Assert.DoesNotContain(AnswersOf(_recorder!.State), pair => pair.Item2.Status == DnsAnswerStatus.Valid);
        }

        private static byte[] Record(string name, string address) => DnsWire.Address(name, IpAddress.Parse(address).ToIPAddress(), 30);

        private void StepClock(TimeSpan step) => _agent!.Value.Process.Time.StepWallClock(step);

        private void Restart(TimeSpan clockOffset)
        {
            _agent!.Value.Process.Crash();
            _clockOffset = clockOffset;
            StartWithoutFaults();
        }

        private void Receive(string name, params byte[][] records)
        {
            var query = DnsWire.Query(name, v6: false, (ushort)_sent.Count);
            _sent.Add(new Sent((AddressOf(s_ports[0], v6: false), default), Counts: false, Ttl: 30, _run.Loop.Now, _agent!.Value.Process, WasHeld: true));
            _bridge.Forward(s_ports[0], DnsFrames.Udp(s_trusted.ToIPAddress(), DnsWire.Answer(query, records)), isTrusted: true);
            _run.Loop.RunFor(TimeSpan.FromMilliseconds(200));
        }
    }
}
