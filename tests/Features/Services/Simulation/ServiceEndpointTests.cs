using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Simulation;

/// <summary>A client that sends datagrams to a Service goes on to the endpoint that it has, until Open vSwitch has forgotten that.</summary>
[Trait("Feature", "services")]
public sealed class ServiceEndpointTests
{
    private static readonly TimeSpan Within = TimeSpan.FromMinutes(2);

    [Fact]
    public void Datagrams_leave_an_endpoint_that_goes_while_Open_vSwitch_is_out_of_reach() => Seeds.Run(
        $"{nameof(ServiceEndpointTests)}.{nameof(Datagrams_leave_an_endpoint_that_goes_while_Open_vSwitch_is_out_of_reach)}", 10, run =>
        {
            var machine = new SimulatedMachine(run, new MachineSpec { PodCidrs = [Cidr.Parse("10.244.3.0/29")] });
            Become("the bridge is programmed");
            Serve("10.244.1.5:53", "10.244.2.5:53");
            Become("the Service is served");

            machine.Switch.DropSessions();
            Serve("10.244.2.5:53");
            Become("the bridge has the other endpoint alone");
            Assert.Equal("10.244.1.5", $"{Assert.Single(machine.Switch.Forgotten).Reply!.Source}");

            void Serve(params string[] endpoints) => run.Loop.Run(() =>
            {
                var fold = machine.Agent.Core!.Fold;
                var dns = new ServiceFrontend(1, "kube-system", "dns", "dns", PortRange.Udp, 53, [ServiceAddress.Parse("10.96.0.10")], 0,
                    [.. endpoints.Select(e => ServiceEndpoint.Parse(e))]);
                fold.SetSlice(fold.State.Services.Apply(1, new ServicesChanged("", [dns], [], []) { Scope = ServiceScope.Pods, HasSynced = true }));
                return Task.CompletedTask;
            });

            void Become(string promise)
            {
                run.Loop.RunFor(TimeSpan.FromSeconds(1));
                run.Check(run.Loop.RunUntil(() => machine.Agent.Core?.Reconciler is { IsInSync: true, Programmed.Count: > 0 }, Within), promise);
            }
        });
}
