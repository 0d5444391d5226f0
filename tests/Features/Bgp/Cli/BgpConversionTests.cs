using static Fabric.Cli.Tests.ConvertTests;

namespace Fabric.Cli.Tests;

[Trait("Feature", "bgp")]
public sealed class BgpConversionTests
{
    [Fact]
    public void Peers_and_BGP_advertisements_are_converted_with_what_they_refer_to()
    {
        var conversion = Convert(Pool("a", "addresses: [192.0.2.1/32]"),
            "{kind: BGPPeer, metadata: {name: tor}, spec: {myASN: 4200000001, peerASN: 64512, peerAddress: 10.0.0.1, holdTime: 1m30s, bfdProfile: fast}}",
            "{kind: BFDProfile, metadata: {name: fast}, spec: {receiveInterval: 100, transmitInterval: 150}}",
            "{kind: Community, spec: {communities: [{name: quiet, value: '65535:65282'}]}}",
            "{kind: BGPAdvertisement, metadata: {name: all}, spec: {peers: [tor], communities: [quiet, 'large:1:2:3'], aggregationLength: 32}}");

        Assert.Equal(
            [
                """{"address":"10.0.0.1","peerASN":64512,"localASN":4200000001,"holdTimeSeconds":90,"bfd":{"intervalMilliseconds":150,"multiplier":3}}""",
                """{"advertise":["LoadBalancerIP"],"addressPools":["a"],"peerSelector":{"matchExpressions":"""
                + """[{"key":"fabric.cni.dev/peer","operator":"In","values":["tor"]}]},"communities":["65535:65282","1:2:3"]}""",
            ],
            conversion.Run().Skip(1).Select(made => made["spec"]!.ToJsonString()));
        Assert.Equal(["BFDProfile fast: receiveInterval and transmitInterval both become 150 ms"], conversion.Warnings.Concat(conversion.Errors));
    }

    [Theory]
    [InlineData("BGPPeer", "myASN: 1, password: hunter2", "only from Secrets")]
    [InlineData("BGPPeer", "myASN: 1, vrf: red", "VRF")]
    [InlineData("BGPPeer", "myASN: 1, peerAddress: 10.0.0.1, bfdProfile: fast", "BFDProfile fast is not in the input")]
    [InlineData("BGPAdvertisement", "aggregationLength: 24", "single addresses")]
    [InlineData("BGPAdvertisement", "communities: [quiet]", "'quiet' is not the name of a Community")]
    public void A_BGP_object_without_an_equivalent_is_left_out_and_named(string kind, string spec, string reason)
    {
        var conversion = Convert(Pool("a", "addresses: [192.0.2.1/32]"), $"{{kind: {kind}, metadata: {{name: b}}, spec: {{{spec}}}}}");

        Assert.Single(conversion.Run());
        Assert.Contains(reason, Assert.Single(conversion.Errors), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("localASN: 65010", "\"localASN\":65010", null)]
    [InlineData("keepaliveTime: 3s", "\"holdTimeSeconds\":9", null)]
    [InlineData("holdTime: 30s, keepaliveTime: 3s", "\"holdTimeSeconds\":30", "keepaliveTime becomes 10s")]
    [InlineData("holdTime: 0s, peerPort: 0", "\"192.0.2.1\",\"peerASN\":64512,\"localASN\":65001}", "holdTime 0s is not converted")]
    [InlineData("connectTime: 10s", "65001", "BGPPeer router: connectTime is not converted")]
    [InlineData("fieldOfTomorrow: {a: 1}, flagOfTomorrow: false", "65001", "BGPPeer router: fieldOfTomorrow is not converted")]
    [InlineData("disableMP: false", "\"families\":[\"IPv4\",\"IPv6\"]", null, "'2001:db8::/120'")]
    [InlineData("disableMP: false, dualStackAddressFamily: false", "65001}", "no peer gets the pools' IPv6 addresses", "'2001:db8::/120'")]
    public void Each_field_of_a_peer_is_converted_or_named(string fields, string converted, string? warning, string addresses = "192.0.2.64/27")
    {
        var conversion = Convert(Pool("a", $"addresses: [{addresses}]"), "{kind: BGPAdvertisement, metadata: {name: all}}",
            $"{{kind: BGPPeer, metadata: {{name: router}}, spec: {{myASN: 65001, peerASN: 64512, peerAddress: 192.0.2.1, {fields}}}}}");

        Assert.Contains(converted, conversion.Run()[1]["spec"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal(warning is null ? 0 : 1, conversion.Warnings.Count);
        Assert.All(conversion.Warnings, said => Assert.Contains(warning!, said, StringComparison.Ordinal));
    }
}
