using System.Net;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tests.OpenFlow;

/// <summary>A bundle and a dump of many messages each. <c>make bench ONLY=flows</c> measures them.</summary>
[Collection(OvsCollection.Name)]
public sealed class LargeBundleTests(OvsBridge bridge)
{
    [SkippableFact]
    public async Task Ten_thousand_flows_of_one_bundle_are_all_dumped()
    {
        Skip.If(bridge.Missing is not null, bridge.Missing);
        await using var connection = await OpenFlowConnection.ConnectAsync(bridge.Address, TimeProvider.System);
        FlowMod[] adds = [.. Enumerable.Range(0, 10_000).Select(i => FlowMod.Add(Pod((uint)i)))];
        await connection.ApplyAsync([FlowMod.Delete()]);
        await connection.ApplyBundleAsync(adds);
        Assert.Equal(adds.Length, (await connection.DumpFlowsAsync()).Count);
        await connection.ApplyAsync([FlowMod.Delete()]);
    }

    private static Flow Pod(uint i) => new()
    {
        Table = 10, Priority = 100, Cookie = 0x1_0000_0000UL + i,
        Match = Match.Any.Reg(1, 7).Ip().NwDst(new IPAddress([10, 1, (byte)(i >> 8), (byte)i])),
        Actions =
        [
            FlowAction.SetField(OxmField.EthDst, new EthAddr(0x0a58_0000_0000UL + i)),
            FlowAction.Load(OxmField.Registers[2][0, 15], i & 0xffff), FlowAction.DecTtl, FlowAction.GotoTable(20),
        ],
    };
}
