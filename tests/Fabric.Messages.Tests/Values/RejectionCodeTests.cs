using System.Text;

namespace Fabric.Messages.Tests;

/// <summary>What journals of before have and programs compare with: these texts never change.</summary>
public sealed class RejectionCodeTests
{
    private static readonly string[] s_texts =
    [
        "attached-otherwise", "detaching", "detached-meanwhile", "timeout", "agent-restarted", "unavailable", "interface-exists",
        "sandbox", "kernel", "key-in-use", "ovs", "ovs-away", "internal", "address-differs", "address-held", "address-outside",
        "address-reserved", "addresses-held", "pool-closed", "pool-exhausted", "ofport-held", "ofports-exhausted",
        "not-configured", "unknown-node", "node-up", "cluster-cidr-invalid", "pod-cidrs-exhausted", "assignments-outdated",
        "source-fixed", "source-unknown", "mesh-not-open", "mesh-open-otherwise", "unknown-network", "network-exists",
        "network-invalid", "network-in-use", "network-made-anew", "blocks-exhausted", "vni-in-use", "vnis-exhausted",
        "zones-exhausted", "upgrade-pending",
    ];

    public static TheoryData<string> Texts => [.. s_texts];

    [Theory]
    [MemberData(nameof(Texts))]
    public void A_code_is_kept_and_printed_as_the_same_text(string text)
    {
        Assert.Equal(text, RejectionCodes.Parse(text).ToText());
        Assert.Equal($"all are held ({text})", new Rejection(RejectionCodes.Parse(text), "all are held").ToString());
        var stored = $$"""{"attempt":4,"stage":"plumbing","code":"{{text}}","message":"all are held"}""";
        Assert.True(NodeEvents.Catalog.TryDecode("attachment-failed/1", Encoding.UTF8.GetBytes(stored), out var decoded));
        Assert.Equal(stored, Encoding.UTF8.GetString(NodeEvents.Catalog.Encode(decoded)));
    }

    [Fact]
    public void Every_code_has_a_text_of_its_own() =>
        Assert.Equal(s_texts.Order(StringComparer.Ordinal), Enum.GetValues<RejectionCode>().Select(c => c.ToText()).Order(StringComparer.Ordinal));
}
