using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Parses CIDRs and IP blocks of one policy, as the Kubernetes API interprets them.</summary>
internal sealed class BlockReader
{
    /// <summary>Limits a policy's <c>except</c> entries, because each can split its block into as many CIDRs as their prefix lengths differ.</summary>
    private const int MaxExceptions = 2000;

    private int _exceptions;

    /// <summary>An ipBlock of a NetworkPolicy.</summary>
    /// <returns>Null if it is invalid. It then matches nothing, even if only an exception is invalid, because the addresses to exclude are unknown.</returns>
    public IpBlock? Read(ObjectField field)
    {
        if (!field.HasOnly("cidr", "except") || ReadCidr(field["cidr"]) is not { } cidr || field["except"].Items(int.MaxValue) is not { } items)
            return null;
        var exceptions = items.Select(item => ReadException(item, cidr)).ToImmutableArray();
        if (exceptions.Any(e => e is null))
            return null;
        var block = new IpBlock(cidr, exceptions.Select(e => e!.Value));
        _exceptions += block.Except.Length;
        if (_exceptions <= MaxExceptions)
            return block;
        field["except"].AddError($"a policy may have at most {MaxExceptions} exceptions: split the policy; this block matches nothing");
        return null;
    }

    /// <remarks>
    /// The API server accepts CIDRs with host bits set, and reads octets with leading zeros as decimal numbers. So both 10.1.2.3/8 and 010.0.0.0/8 mean
    /// 10.0.0.0/8.
    /// </remarks>
    public static Cidr? ReadCidr(ObjectField field)
    {
        const string expected = "a block of addresses like 10.0.0.0/8 or fd00::/8";
        if (field.Text(expected) is not { } text)
            return null;
        if (text.Split('/') is [var address, var length] && IpAddress.TryParse(TrimLeadingZeros(address), null, out var ip)
            && int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var prefix) && prefix <= ip.Width)
        {
            return new Cidr(ip, prefix);
        }
        field.AddError($"must be {expected}");
        return null;
    }

    private static Cidr? ReadException(ObjectField field, Cidr parent)
    {
        if (ReadCidr(field) is not { } except)
            return null;
        if (parent.Contains(except) && except != parent)
            return except;
        field.AddError($"must be a smaller block within {parent}");
        return null;
    }

    private static string TrimLeadingZeros(string address) => address.Contains(':', StringComparison.Ordinal)
        ? address
        : string.Join('.', address.Split('.').Select(octet => octet.Length > 1 && octet.TrimStart('0') is var rest ? rest.Length > 0 ? rest : "0" : octet));
}
