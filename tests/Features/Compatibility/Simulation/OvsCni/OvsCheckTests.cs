using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Compatibility.Agent;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Simulation;

/// <summary>CHECK of a pod whose first interface has the type <c>ovs</c>.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsCheckTests
{
    private const string OnUserBridge = ""","type":"ovs","bridge":"br1" """;

    [Fact]
    public void It_covers_the_further_interfaces_that_the_ADD_created() => Seeds.Run(nameof(OvsCheckTests), 5, run =>
    {
        var machine = new SimulatedMachine(run, new MachineSpec { PodCidrs = [Cidr.Parse("10.244.3.0/24")] });
        machine.UserBridges.AddBridge("br1");
        var node = new AnnotatedNode(run, machine, new OvsConfigurationReader());
        node.Annotations.Answer = PodAnnotations.Of(new Dictionary<string, string>
        {
            [InterfaceAnnotations.NfnKey] = """{"type":"ovn4nfv","interface":[{"name":"default","interface":"net1"}]}""",
        });
        var ended = run.Loop.Run(async () =>
        {
            await node.StartAsync();
            var added = await SucceedAsync("ADD", OnUserBridge);
            var check = $"{OnUserBridge},\"prevResult\":{added}";
            await SucceedAsync("CHECK", check);

            machine.Kernel.Delete(machine.Kernel.Links.Values.Single(link => link.PodName == "net1"));

            var broken = await node.CallAsync("CHECK", check, "eth0", AnnotatedNode.Pod, "c1");
            Assert.NotEqual(0, broken!.ExitCode);
            Assert.Contains("c1/net1", Encoding.UTF8.GetString(broken.Stdout.Span), StringComparison.Ordinal);
        });
        run.Check(run.Loop.RunUntil(() => ended.IsCompleted, TimeSpan.FromMinutes(4)), "the test ends");

        // The agent may ask the runtime to try again while it starts.
        async Task<string> SucceedAsync(string command, string members)
        {
            while (true)
            {
                var result = (await node.CallAsync(command, members, "eth0", AnnotatedNode.Pod, "c1"))!;
                var text = Encoding.UTF8.GetString(result.Stdout.Span);
                if (result.ExitCode == 0)
                    return text;
                Assert.Contains($"\"code\":{(int)CniErrorCode.TryAgainLater},", text, StringComparison.Ordinal);
                await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
            }
        }
    });
}
