namespace Fabric.Node.Tests.Bgp;

/// <summary>No text of a user reaches FRR's configuration unless it has the form of its field.</summary>
[Trait("Feature", "bgp")]
public sealed class BgpObjectTests
{
    private const string Valid = "address: 10.0.0.1, localASN: 1";

    [Theory]
    [InlineData("localASN: 1", "spec must have either address")]
    [InlineData(Valid + ", interface: eth0", "spec must have either address")]
    [InlineData("address: \"10.0.0.1\\nexit\", localASN: 1", "spec.address must be an IP address")]
    [InlineData("address: 'fe80::1', localASN: 1", "spec.address fe80::1 is link-local")]
    [InlineData("interface: \"eth0\\n\", localASN: 1", "spec.interface must be")]
    [InlineData("interface: eth0, localASN: 1, ebgpMultihop: 2", "spec.ebgpMultihop needs spec.address")]
    [InlineData("address: 10.0.0.1", "spec.localASN is missing")]
    [InlineData(Valid + ", peerASN: 4294967296", "spec.peerASN must be 1 to 4294967294")]
    [InlineData(Valid + ", peerASN: 23456", "spec.peerASN is 23456, which is reserved")]
    [InlineData(Valid + ", holdTimeSeconds: 1", "spec.holdTimeSeconds must be 3 to")]
    [InlineData(Valid + ", families: [ipv4]", "spec.families[0] must be IPv4 or IPv6")]
    [InlineData(Valid + ", bfd: {multiplier: 1}", "spec.bfd.multiplier must be 2 to")]
    [InlineData(Valid + ", receive: [{prefix: 10.0.0.1/8}]", "spec.receive[0].prefix must be ADDRESS/LENGTH")]
    [InlineData(Valid + ", receive: [{prefix: 10.0.0.0/8, maxLength: 33}]", "spec.receive[0].maxLength must be 8 to 32")]
    [InlineData(Valid + ", passwordSecret: {name: bgp, key: other}", "spec.passwordSecret: the Secret bgp has no key other")]
    [InlineData(Valid + ", nodeSelector: {matchExpressions: [{key: a, operator: Near}]}", "spec.nodeSelector")]
    public void An_invalid_peer_is_refused_by_its_field(string spec, string message) =>
        Assert.StartsWith(message, Assert.Throws<FormatException>(() => new BgpWorld().Peer("p", spec)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("advertise: []", "spec.advertise is empty")]
    [InlineData("advertise: ['1']", "spec.advertise[0] must be one of PodCIDR,")]
    [InlineData("advertise: [PodCIDR], communities: ['1:1', '65536:1']", "spec.communities[1] must be A:B")]
    [InlineData("advertise: [PodCIDR], communities: ['1:1 additive']", "spec.communities[0] must be A:B")]
    [InlineData("advertise: [PodCIDR], asPathPrepend: 11", "spec.asPathPrepend must be 0 to 10")]
    public void An_invalid_advertisement_is_refused_by_its_field(string spec, string message) =>
        Assert.StartsWith(message, Assert.Throws<FormatException>(() => new BgpWorld().Advertise("a", spec)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("")]
    [InlineData("two words")]
    [InlineData("hunter2\nno router bgp")]
    [InlineData("pässword")]
    public void A_password_that_FRR_would_misread_is_refused_and_not_shown(string password) => Assert.Equal(
        "spec.passwordSecret: the key password of the Secret bgp must have 1 to 80 printable ASCII characters, without spaces",
        Assert.Throws<FormatException>(() => new BgpWorld { Password = password }.Peer("p", Valid + ", passwordSecret: {name: bgp}")).Message);

    [Fact]
    public void A_password_s_final_newline_does_not_count() => Assert.Equal("hunter2",
        new BgpWorld { Password = "hunter2\n" }.Peer("p", Valid + ", passwordSecret: {name: bgp}").Plan().Neighbors[0].Password!.Secret);
}
