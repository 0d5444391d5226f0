using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.CniSpec;

/// <summary>What a pod's annotations add to a configuration, and where they are overruled or refused.</summary>
[Trait("Feature", "cni")]
public sealed class AnnotatedConfigurationTests
{
    private static readonly PodRef s_pod = new("demo", "a-1", "uid-1");

    private static CniConfiguration Plain(string more = "", string args = "")
    {
        var stdin = $$"""{"cniVersion":"1.1.0","name":"pods","type":"fabric-cni"{{more}}}""";
        var frame = new CniRequestFrame(
            "ADD", "c0ffee", "/run/netns/x", "eth0", args, "/opt/cni/bin", CniNetNs.Attached, Encoding.UTF8.GetBytes(stdin));
        return Assert.IsType<CniParseResult.Parsed>(CniRequest.Parse(frame, new CorrelationId("c1"))).Request.Configuration;
    }

    private static CniConfiguration Annotated(CniConfiguration plain, string? addresses = null, string? mac = null, string? network = null)
    {
        var (configuration, error) = AnnotatedConfiguration.Apply(
            plain, new PodAnnotations(addresses, mac, network), s_pod, new CorrelationId("c1"));
        Assert.Null(error);
        return configuration!;
    }

    private static CniError Refused(CniConfiguration plain, string? addresses = null, string? mac = null, string? network = null)
    {
        var (configuration, error) = AnnotatedConfiguration.Apply(
            plain, new PodAnnotations(addresses, mac, network), s_pod, new CorrelationId("c1"));
        Assert.Null(configuration);
        Assert.Equal(CniErrorCode.InvalidConfiguration, error!.Code);
        return error;
    }

    [Fact]
    public void Annotations_supply_the_settings_that_the_configuration_omits()
    {
        var plain = Plain();
        var configuration = Annotated(plain, "10.244.1.77, fd00:244:1::4d/64", "02:00:00:00:00:07", "blue");
        Assert.Equal((IpAddress[])[IpAddress.Parse("10.244.1.77"), IpAddress.Parse("fd00:244:1::4d")], configuration.Ips);
        Assert.Equal("02:00:00:00:00:07", $"{configuration.Mac}");
        Assert.Equal("blue", $"{configuration.VirtualNetwork}");
        Assert.Equal(AppliedAnnotations.Addresses | AppliedAnnotations.Mac | AppliedAnnotations.Network, configuration.Annotations);
        Assert.Equal(
            plain.Digest + ";addresses=10.244.1.77,fd00:244:1::4d;mac=02:00:00:00:00:07;network=blue", configuration.Digest);
    }

    [Theory]
    [InlineData(""","runtimeConfig":{"ips":["10.244.1.9"],"mac":"02:00:00:00:00:09"},"network":"red" """, "")]
    [InlineData(""","args":{"cni":{"ips":["10.244.1.9"],"mac":"02:00:00:00:00:09"}},"network":"red" """, "")]
    [InlineData(""","network":"red" """, "IP=10.244.1.9;MAC=02:00:00:00:00:09")]
    [InlineData(""","network":"default" """, "IP=10.244.1.9;MAC=02:00:00:00:00:09")]
    public void The_configuration_takes_precedence_and_overridden_annotations_are_not_validated(string more, string args)
    {
        var plain = Plain(more, args);
        Assert.Same(plain, Annotated(plain, "10.244.1.77", "02:00:00:00:00:07", "blue"));
        Assert.Same(plain, Annotated(plain, "nonsense", "nonsense", "-"));
    }

    [Fact]
    public void A_pod_without_annotations_keeps_the_configuration_itself()
    {
        var plain = Plain();
        Assert.Same(plain, AnnotatedConfiguration.Apply(plain, PodAnnotations.None, s_pod, default).Configuration);
        Assert.Same(plain, Annotated(plain, network: "default"));
    }

    [Theory]
    [InlineData("10.244.1.300")]
    [InlineData("10.244.1.77,10.244.1.78")]
    [InlineData("10.244.1.77,")]
    [InlineData("fd00::1,fd00::2")]
    public void At_most_one_address_of_each_family_is_allowed(string addresses) => Assert.Equal(
        $"annotation fabric.cni.dev/addresses of pod demo/a-1 = \"{addresses}\" is invalid: "
            + "it must be an IP address, or one of each family with a comma between them",
        Refused(Plain(), addresses).Message);

    [Theory]
    [InlineData("01:00:00:00:00:01")]
    [InlineData("00:00:00:00:00:00")]
    [InlineData("x")]
    public void The_MAC_must_be_unicast(string mac) => Assert.StartsWith(
        $"annotation fabric.cni.dev/mac of pod demo/a-1 = \"{mac}\" is invalid: it must be a unicast MAC", Refused(Plain(), mac: mac).Message);

    [Fact]
    public void The_network_must_be_a_valid_name() =>
        Assert.Contains("annotation fabric.cni.dev/network of pod demo/a-1 = \"-\" is invalid", Refused(Plain(), network: "-").Message);

    [Fact]
    public void An_annotation_cannot_request_addresses_from_an_IPAM_plugin()
    {
        var plain = Plain(""","ipam":{"type":"host-local"}""");
        Assert.Contains("IPAM plugin host-local assigns the addresses", Refused(plain, "10.244.1.77").Message);
        Assert.Contains("IPAM plugin host-local assigns the addresses", Refused(plain, network: "blue").Message);
        Assert.Equal(AppliedAnnotations.Mac, Annotated(plain, mac: "02:00:00:00:00:07").Annotations);
    }

    [Fact]
    public void A_digest_tells_whether_annotations_were_added_to_that_configuration()
    {
        var (plain, other) = (Plain(), Plain(""","mtu":1300"""));
        var annotated = Annotated(plain, mac: "02:00:00:00:00:07");
        Assert.True(ConfigurationDigest.ExtendsWithAnnotations(annotated.Digest, plain.Digest));
        Assert.False(ConfigurationDigest.ExtendsWithAnnotations(annotated.Digest, other.Digest));
        Assert.False(ConfigurationDigest.ExtendsWithAnnotations(plain.Digest, plain.Digest));
    }

    [Fact]
    public void Unrelated_and_empty_annotations_are_ignored()
    {
        Assert.Same(PodAnnotations.None, PodAnnotations.Of(null));
        Assert.Same(PodAnnotations.None, PodAnnotations.Of(new Dictionary<string, string> { ["a/b"] = "c", [PodAnnotations.MacKey] = " " }));
        Assert.Equal("blue", PodAnnotations.Of(new Dictionary<string, string> { [PodAnnotations.NetworkKey] = " blue " }).Network);
    }
}
