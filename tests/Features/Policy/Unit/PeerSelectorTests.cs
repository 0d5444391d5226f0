using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class PeerSelectorTests
{
    [Theory]
    [InlineData("pods")]
    [InlineData("pods app=web in namespace shop")]
    [InlineData("pods in namespace shop")]
    [InlineData("pods in namespaces env in (x,y),team=a")]
    [InlineData("pods !a,b,c!=,d in (,x),example.org/e notin (1,2) in namespaces !f")]
    [InlineData("pods at in namespace on")]
    [InlineData("pods in in namespace in")]
    [InlineData("pods in in (in,on) in namespaces on on in/on")]
    [InlineData("pods on at 10.0.0.0/8 on shop/lan,shop/wan")]
    [InlineData("port http/tcp of pods")]
    [InlineData("port dns,http/tcp of pods app=web in namespace shop at fd00::/8 except fd00:1::/32,fd00:2::/32 on shop/lan")]
    [InlineData("nodes")]
    [InlineData("nodes node-role.kubernetes.io/control-plane,zone=a")]
    public void Its_text_is_read_back(string text)
    {
        var selector = PeerSelector.Parse(text);
        Assert.Equal(text, selector.ToString());
        Assert.Equal(selector, PeerSelector.Parse(selector.ToString()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("pods ")]
    [InlineData("pod app=web")]
    [InlineData("pods app=web in namespace")]
    [InlineData("pods app=web in namespace Shop")]
    [InlineData("pods a b")]
    [InlineData("pods a in ()")]
    [InlineData("port http/icmp of pods")]
    [InlineData("port http/tcp of nodes")]
    [InlineData("nodes in namespace shop")]
    [InlineData("pods at 10.0.0.1/8")]
    [InlineData("pods at 10.0.0.0/8 except 11.0.0.0/8")]
    [InlineData("pods\n")]
    public void Another_text_is_refused_with_an_example(string text)
    {
        var fault = Assert.Throws<FormatException>(() => PeerSelector.Parse(text));
        Assert.StartsWith($"'{text}' selects no peers: it must be like 'pods app=web in namespace shop'", fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"podSelector": {"matchLabels": {"a": "x", "b": "y"}}}""", """{"podSelector": {"matchLabels": {"b": "y", "a": "x"}}}""")]
    [InlineData("""{"podSelector": {"matchLabels": {"a": "x"}}}""", """{"podSelector": {"matchExpressions": [{"key": "a", "operator": "In", "values": ["x", "x"]}]}}""")]
    [InlineData("""{"podSelector": {}}""", """{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "shop"}}}""")]
    [InlineData("""{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["10.1.0.0/16", "10.1.2.0/24"]}}""", """{"ipBlock": {"cidr": "10.9.9.9/8", "except": ["10.1.0.0/16"]}}""")]
    public void Peers_that_say_the_same_share_one_set(string peer, string other)
    {
        var cluster = new TestCluster().Pod("shop/web", "a=x", "10.0.0.1")
            .Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [""" + peer + """]}, {"from": [""" + other + "]}]}")).Settle();
        Assert.Equal(2, cluster.State.Rules.Count);
        Assert.Single(cluster.State.Sets);
    }

    [Theory]
    [InlineData("10.0.0.0/8", "10.0.0.0/9", "10.128.0.0/9")]
    [InlineData("10.0.0.0/30", "10.0.0.1/32", "10.0.0.0/32 10.0.0.2/31")]
    [InlineData("0.0.0.0/0", "", "0.0.0.0/0")]
    [InlineData("::/0", "8000::/1,4000::/2", "::/2")]
    [InlineData("10.0.0.0/31", "10.0.0.0/32,10.0.0.1/32", "")]
    public void A_block_without_exceptions_is_the_fewest_blocks(string cidr, string except, string left)
    {
        var exceptions = except.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(e => Messages.Cidr.Parse(e));
        Assert.Equal(left, string.Join(' ', new IpBlock(Messages.Cidr.Parse(cidr), exceptions).Peers));
    }
}
