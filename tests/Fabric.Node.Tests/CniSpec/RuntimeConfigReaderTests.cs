using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.CniSpec;

[Trait("Feature", "cni")]
public sealed class RuntimeConfigReaderTests
{
    [Fact]
    public void Limits_come_from_the_configuration_and_the_default_burst_is_a_tenth_of_a_second()
    {
        // As containerd passes the annotations kubernetes.io/ingress-bandwidth and egress-bandwidth.
        var wanted = Read("""{"ingressRate":100000000,"ingressBurst":4294967295,"egressRate":1000000,"egressBurst":8000000}""");

        Assert.Equal(new Bandwidth(new RateLimit(100_000_000, 10_000_000), new RateLimit(1_000_000, 8_000_000)), wanted.Bandwidth);
        // A smaller bucket would never let a large packet pass.
        Assert.Equal(new Bandwidth(new RateLimit(1_000, 524_288), null), Read("""{"ingressRate":1000,"ingressBurst":1,"egressRate":0,"egressBurst":0}""").Bandwidth);
        Assert.Same(RuntimeConfig.None, Request("DEL", """{"ingressRate":-1}""").Runtime);
    }

    [Fact]
    public void Without_shapeIngress_only_what_the_pod_sends_is_limited()
    {
        var parsed = Parse("ADD", """{"ingressRate":1000000,"egressRate":1000000}""", "\"shapeIngress\":false,");

        Assert.Equal(new Bandwidth(null, new RateLimit(1_000_000, 524_288)),
            Assert.IsType<CniParseResult.Parsed>(parsed).Request.Configuration.Runtime.Bandwidth);
    }

    [Theory]
    [InlineData("""{"ingressRate":-1}""", "runtimeConfig.bandwidth.ingressRate = -1")]
    [InlineData("""{"egressRate":"10M"}""", "runtimeConfig.bandwidth.egressRate = \"10M\"")]
    [InlineData("""{"egressRate":999}""", "runtimeConfig.bandwidth.egressRate = 999")]
    [InlineData("""{"egressRate":5000000000000}""", "runtimeConfig.bandwidth.egressRate = 5000000000000")]
    [InlineData("""{"egressBurst":1000}""", "runtimeConfig.bandwidth.egressRate is missing")]
    [InlineData("""{"ingressRate":1000,"ingressBurst":1.5}""", "runtimeConfig.bandwidth.ingressBurst = 1.5")]
    [InlineData("""[]""", "runtimeConfig.bandwidth = []")]
    public void The_error_for_an_invalid_limit_names_its_key(string bandwidth, string part)
    {
        var failed = Assert.IsType<CniParseResult.Failed>(Parse("ADD", bandwidth));

        Assert.Equal(CniErrorCode.InvalidConfiguration, failed.Error.Code);
        Assert.StartsWith(part, failed.Error.Message, StringComparison.Ordinal);
    }

    private static RuntimeConfig Read(string bandwidth) => Request("ADD", bandwidth).Runtime;

    private static CniConfiguration Request(string command, string bandwidth) =>
        Assert.IsType<CniParseResult.Parsed>(Parse(command, bandwidth)).Request.Configuration;

    private static CniParseResult Parse(string command, string bandwidth, string members = "") => CniRequest.Parse(
        new CniRequestFrame(command, "c0ffee", "/run/netns/a", "eth0", "", "/opt/cni/bin", CniNetNs.Attached, Encoding.UTF8.GetBytes(
            $$$"""{"cniVersion":"1.0.0","name":"pods","type":"fabric-cni",{{{members}}}"runtimeConfig":{"bandwidth":{{{bandwidth}}}}}""")),
        new CorrelationId("cni-7"));
}
