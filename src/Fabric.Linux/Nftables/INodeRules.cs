using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>A section of the node's nftables table. It is pure and deterministic, like <see cref="NodeRuleset"/>.</summary>
public interface INodeRules
{
    /// <summary>Writes the section's own sets, maps and chains, as nft text inside the table.</summary>
    /// <exception cref="ArgumentException">A value can't be expressed in nft syntax.</exception>
    void WriteChains(StringBuilder text, NodeRulesetSpec spec);

    /// <summary>The section's rules in a chain that every node has. They come before the rules that masquerade pods' packets.</summary>
    IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => [];
}

/// <summary>The chains that every node's table has.</summary>
public enum NodeChain
{
    Forward,
    Input,

    /// <summary>The SNAT chain.</summary>
    Postrouting,
}
