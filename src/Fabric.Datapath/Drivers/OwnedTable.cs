using System.Text.RegularExpressions;
using Fabric.Linux.Nftables;

namespace Fabric.Datapath.Drivers;

/// <summary>An nft table that only Fabric manages. It is replaced whenever it differs from the last write.</summary>
/// <param name="name">The table's family and name, such as <c>inet fabric</c>.</param>
public sealed partial class OwnedTable(string name) : IDisposable
{
    private readonly Nftables _nftables = Nftables.Open();
    private string _text = "";
    private string _listing = "";

    /// <param name="text">The nft commands that replace the whole table.</param>
    /// <param name="change">An incremental update from the previous text, used if the table is otherwise unchanged; null to replace the table.</param>
    /// <returns>False if the table was already up to date.</returns>
    /// <exception cref="NftablesException">nft refuses the text; the table stays as it was.</exception>
    public bool Write(string text, string? change = null)
    {
        // Another program may have deleted the table or one of its rules.
        var isUntouched = (text == _text || change is not null) && ReadStaticContent() == _listing;
        if (text == _text && isUntouched)
            return false;
        _nftables.Run(isUntouched ? change! : text);
        (_text, _listing) = (text, ReadStaticContent());
        return true;
    }

    /// <summary>Runs commands that change only the elements of the table's dynamic sets, which <see cref="Write"/> does not compare.</summary>
    /// <exception cref="NftablesException">nft refuses the commands.</exception>
    public void ChangeDynamicSets(string commands) => _nftables.Run(commands);

    /// <returns>False if there was no such table.</returns>
    public bool Delete()
    {
        (_text, _listing) = ("", "");
        if (ReadStaticContent().Length == 0)
            return false;
        _nftables.Run($"delete table {name}");
        return true;
    }

    /// <summary>The table as nft prints it, with the elements of sets in order; empty if it is missing.</summary>
    public string Read()
    {
        try
        {
            return _nftables.Run($"list table {name}");
        }
        catch (NftablesException)
        {
            // nft reports a missing table like this.
            return "";
        }
    }

    /// <summary>The table without what packets change: counter values, the elements of dynamic sets, and their count, which newer nft prints.</summary>
    private string ReadStaticContent() => DynamicContent().Replace(Read(), "${set}");

    [GeneratedRegex(@"(?<set>flags dynamic[^{}]*?)\s+elements = \{[^}]*\}|\t# count \d+|packets \d+ bytes \d+")]
    private static partial Regex DynamicContent();

    public void Dispose() => _nftables.Dispose();
}
