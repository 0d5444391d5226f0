using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Simulation;

/// <summary>CHECK while somebody takes things away from the switch: what the agent repairs is no reason for a new pod.</summary>
public sealed class CheckTests
{
    [Fact]
    public void A_port_that_is_gone_is_there_again_when_check_answers() => Seeds.Run(nameof(CheckTests), 50, run =>
    {
        var machine = new SimulatedMachine(run, new MachineSpec { PodCidrs = [Cidr.Parse("10.244.3.0/24")] });
        var ended = run.Loop.Run(async () =>
        {
            using var sandbox = new SimulatedSandbox(machine.Kernel, machine.NewNamespace());
            CniResultFrame? added;
            while ((added = await CallAsync(machine, "ADD", "", sandbox)) is not { ExitCode: 0 })
                await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
            var port = Assert.Single(machine.Switch.Rows.Values, r => r.Attachment is not null);
            machine.Switch.SlowestOpening = TimeSpan.FromSeconds(1);
            machine.Switch.TakeAway(port.Name);
            // The agent hears of it within 20 ms, and repairs it also without being asked.
            await Task.Delay(TimeSpan.FromMilliseconds(20) + run.Random.UpTo(TimeSpan.FromMilliseconds(500)), run.Loop.Time);
            var check = await CallAsync(machine, "CHECK", $$""","prevResult":{{Encoding.UTF8.GetString(added.Stdout.Span)}}""", sandbox);
            Assert.Equal("", Encoding.UTF8.GetString(check!.Stdout.Span));
            Assert.Equal(port.Request, machine.Switch.Rows[port.Name].OfPort);
        });
        run.Check(run.Loop.RunUntil(() => ended.IsCompleted, TimeSpan.FromMinutes(1)), "the test ends");
    });

    private static async Task<CniResultFrame?> CallAsync(SimulatedMachine machine, string command, string more, SimulatedSandbox sandbox)
    {
        var frame = new CniRequestFrame(command, "c1", "/run/netns/x", "eth0", "", "", CniNetNs.Attached,
            Encoding.UTF8.GetBytes($$"""{"cniVersion":"1.1.0","name":"pods","type":"fabric-cni"{{more}}}"""));
        var request = ((CniParseResult.Parsed)CniRequest.Parse(frame, new CorrelationId(command.ToLowerInvariant()))).Request;
        return await machine.Agent.CallAsync(request, sandbox);
    }
}
