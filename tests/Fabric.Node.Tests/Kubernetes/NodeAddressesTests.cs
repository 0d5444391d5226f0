using System.Text;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests.Kubernetes;

/// <summary>Which of a Node's addresses are the tunnels' ends.</summary>
public sealed class NodeAddressesTests
{
    [Theory]
    [InlineData("192.0.2.1 2001:db8::1", "192.0.2.1, 2001:db8::1")]
    [InlineData("2001:db8::1 192.0.2.1 192.0.2.9", "192.0.2.1, 2001:db8::1")]
    [InlineData("198.51.100.1", "")]
    [InlineData("not-an-address 192.0.2.1", "192.0.2.1")]
    public void One_local_address_of_each_family_is_chosen(string internalIps, string expected) => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        await api.MakeNodeAsync("node-a");
        var addresses = internalIps.Split(' ').Select(a => $$"""{"type": "InternalIP", "address": "{{a}}"}""")
            .Prepend("""{"type": "ExternalIP", "address": "192.0.2.5"}""");
        await api.Api.PatchAsync(NodeObject.Resource, null, "node-a", new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$$"""{"status": {"addresses": [{{{string.Join(',', addresses)}}}]}}""")), "status", default);
        var found = await NodeAddresses.FindAsync(api.Api, new NodeName("node-a"),
            a => a.ToString().StartsWith("192.0.2.", StringComparison.Ordinal) || a.IsV6, hasFallback: true, NullLogger.Instance, time, default);
        Assert.Equal(expected, string.Join(", ", found));
    });

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "192.0.2.1")]
    public void A_slow_answer_is_awaited_if_no_other_address_is_known(bool hasFallback, string expected) => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        await api.MakeNodeAsync("node-a");
        await api.Api.PatchAsync(NodeObject.Resource, null, "node-a", new ApiPatch.Merge(
            """{"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.1"}]}}"""u8.ToArray()), "status", default);
        var slow = new SimulatedKubernetesApi(api.Api.State) { Before = (_, token) => Task.Delay(TimeSpan.FromSeconds(8), time, token) };
        var found = await NodeAddresses.FindAsync(slow, new NodeName("node-a"), _ => true, hasFallback, NullLogger.Instance, time, default);
        Assert.Equal(expected, string.Join(", ", found));
    });

    [Theory]
    [InlineData(ApiFault.Unreachable, true)]
    [InlineData(ApiFault.Forbidden, false)]
    public void An_outage_is_awaited_if_no_other_address_is_known(ApiFault fault, bool isTransient) => SimulatedLoop.Run(async time =>
    {
        var (api, failures) = (new ObservedApi(time), 3);
        await api.MakeNodeAsync("node-a");
        await api.Api.PatchAsync(NodeObject.Resource, null, "node-a", new ApiPatch.Merge(
            """{"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.1"}]}}"""u8.ToArray()), "status", default);
        var down = new SimulatedKubernetesApi(api.Api.State)
        {
            Before = (_, _) => failures-- > 0 ? throw new KubernetesException("GET", fault, "refused", isTransient) : Task.CompletedTask,
        };
        Assert.Single(await NodeAddresses.FindAsync(down, new NodeName("node-a"), _ => true, hasFallback: false, NullLogger.Instance, time, default));
    });

    [Fact]
    public void A_missing_Node_object_is_not_awaited() => SimulatedLoop.Run(async time =>
    {
        var said = new List<string>();
        Assert.Empty(await NodeAddresses.FindAsync(new ObservedApi(time).Api, new NodeName("node-a"), _ => true, hasFallback: false,
            new CallbackLogger(said.Add), time, default));
        Assert.Contains("not found", said.Single(), StringComparison.Ordinal);
    });
}
