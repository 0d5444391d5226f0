using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;

namespace Fabric.Node.Tests.Pipeline;

[Trait("Feature", "services")]
public sealed class ServiceGroupsTests
{
    [Fact]
    public void Each_endpoint_is_a_bucket_that_translates_to_it() => Assert.Equal(
        "group_id=7,type=select,bucket=bucket_id:0,actions=ct(commit,table=82,zone=4012,nat(dst=10.244.0.1:8080))," +
        "bucket=bucket_id:1,actions=ct(commit,table=82,zone=4012,nat(dst=10.244.0.2:8080))",
        Assert.Single(ServiceGroups.For(Frontend(2))).ToString());

    [Fact]
    public void Without_endpoints_the_host_gets_the_packet_to_refuse_it() => Assert.Equal(
        "group_id=7,type=select,bucket=bucket_id:0,actions=set_field:0x40/0x40->reg0,ct(table=50,zone=NXM_NX_REG3[0..15])",
        Assert.Single(ServiceGroups.For(Frontend(0))).ToString());

    [Fact]
    public void A_policy_that_is_in_use_has_a_group_of_its_own()
    {
        var frontend = Frontend(2) with
        {
            InternalPolicy = TrafficPolicy.Local,
            Addresses = [new(IpAddress.Parse("10.96.0.7")), new(IpAddress.Parse("192.0.2.7"), ServiceAddressKind.External)],
        };
        Assert.Equal([7u, 7u | 1 << 20], ServiceGroups.For(frontend).Select(g => g.Id));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(12)]
    [InlineData(63)]
    [InlineData(100)]
    public void Endpoints_get_nearly_the_same_share_of_Open_vSwitchs_hash_values(int endpoints)
    {
        var group = Assert.Single(ServiceGroups.For(Frontend(endpoints)));
        var shares = group.Buckets.GroupBy(b => b.Actions).Select(b => b.Sum(bucket => bucket.Weight)).ToArray();
        Assert.Equal(endpoints, shares.Length);
        Assert.True(shares.Max() <= shares.Min() + 1);
        Assert.True(group.Buckets.Sum(b => b.Weight) > 120, "the fewer hash values there are, the less evenly they are shared out");
    }

    [Theory]
    [InlineData(520, 1)]
    [InlineData(521, 3)]
    [InlineData(5_000, 11)]
    public void A_group_that_no_message_holds_is_one_of_parts(int endpoints, int groups)
    {
        var all = ServiceGroups.For(Frontend(endpoints) with { AffinitySeconds = 1 }).ToArray();
        Assert.Equal(groups, all.Length);
        Assert.Equal(7u, all[^1].Id);
        if (groups == 1)
            return;
        Assert.Equal(all[..^1].Select(part => ActionList.Create([FlowAction.Group(part.Id)])), all[^1].Buckets.Select(b => b.Actions).Distinct());
        Assert.Equal(endpoints, all[..^1].SelectMany(part => part.Buckets).Select(b => b.Actions).Distinct().Count());
        // With no more than 256, Open vSwitch would choose by the hash by which it has chosen the part.
        Assert.All(all[..^1], part => Assert.InRange(part.Buckets.Length, 257, 521));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(1200)]
    public void With_session_affinity_every_group_chooses_by_the_seed_and_the_clients_address_with_a_basis_of_its_own(int endpoints) => Assert.All(
        ServiceGroups.For(Frontend(endpoints) with { AffinitySeconds = 60 }),
        group => Assert.Equal(GroupSelection.Hash(group.Id, OxmField.Registers[9], OxmField.IpSrc), group.Selection));

    [Fact]
    public void Every_group_of_a_UDP_Service_hashes_the_source_port()
    {
        var all = ServiceGroups.For(Frontend(1200) with { Protocol = PortRange.Udp }).ToArray();

        Assert.Equal(GroupSelection.DatapathHash, all[^1].Selection);
        Assert.All(all[..^1], part => Assert.Equal(GroupSelection.Hash(part.Id, OxmField.IpSrc, OxmField.UdpSrc), part.Selection));
    }

    [Fact]
    public void A_Local_policy_drops_while_the_endpoints_are_on_other_nodes()
    {
        var group = Assert.Single(ServiceGroups.For(Frontend(0) with { InternalPolicy = TrafficPolicy.Local, HasOnlyRemoteEndpoints = true }));

        // Without a table to continue in, the packet ends here.
        Assert.Equal("ct(commit,zone=NXM_NX_REG3[0..15])", $"{Assert.Single(Assert.Single(group.Buckets).Actions)}");
        Assert.True(ServiceGroups.IsServiceGroup(group));
    }

    [Fact]
    public void An_endpoints_number_does_not_depend_on_the_others()
    {
        ImmutableArray<ServiceEndpoint> all = [.. Frontend(5_000).Endpoints];
        var numbers = ServiceGroups.NumberEndpoints(all).ToDictionary(e => e.Endpoint, e => e.Number);
        Assert.Equal(all.Length, numbers.Values.Distinct().Count());
        Assert.All(ServiceGroups.NumberEndpoints([.. all.Where((_, i) => i % 3 == 0)]), e => Assert.Equal(numbers[e.Endpoint], e.Number));
        Assert.All(numbers.Values, number => Assert.True(number >= 1u << 31));
    }

    private static ServiceFrontend Frontend(int endpoints) => new(7, "shop", "web", "", PortRange.Tcp, 80,
        [new ServiceAddress(IpAddress.Parse("10.96.0.7"))], 0,
        [.. Enumerable.Range(1, endpoints).Select(i => new ServiceEndpoint(Cidr.Parse("10.244.0.0/16").At((UInt128)i), 8080))]);
}
