using System.Text.RegularExpressions;
using Fabric.Linux.Nftables;

namespace Fabric.Datapath.Drivers;

/// <summary>An nft table that is Fabric's alone. Whenever it differs from what was written, it is replaced.</summary>
/// <param name="name">FAMILY NAME</param>
public sealed partial class OwnedTable(string name) : IDisposable
{
    private readonly Nftables _nftables = Nftables.Open();
    private string _text = "";
    private string _listing = "";

    /// <param name="text">What replaces the table, as nft commands.</param>
    /// <param name="change">Commands that lead from the text before to this one, for a table that nobody else has touched; null: it is replaced whole.</param>
    /// <returns>False if the table was like this already.</returns>
    /// <exception cref="NftablesException">nft refuses the text; the table stays as it was.</exception>
    public bool Write(string text, string? change = null)
    {
        // Somebody may have deleted the table, or one rule of it.
        var isUntouched = (text == _text || change is not null) && Listing() == _listing;
        if (text == _text && isUntouched)
            return false;
        _nftables.Run(isUntouched ? change! : text);
        (_text, _listing) = (text, Listing());
        return true;
    }

    /// <returns>False if there was no such table.</returns>
    public bool Delete()
    {
        (_text, _listing) = ("", "");
        if (Listing().Length == 0)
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

    /// <summary>The table without the set elements and counts that packets add.</summary>
    private string Listing() => Added().Replace(Read(), "${set}");

    [GeneratedRegex(@"(?<set>flags dynamic[^{}]*?)\s+elements = \{[^}]*\}|packets \d+ bytes \d+")]
    private static partial Regex Added();

    public void Dispose() => _nftables.Dispose();
}
