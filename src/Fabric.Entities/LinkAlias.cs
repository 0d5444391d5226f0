using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Entities;

/// <summary>Marks a link as Fabric's, in IFLA_IFALIAS: <c>fabric/CONTAINER/IFNAME</c> for a veth pair that Fabric has made.</summary>
/// <remarks>
/// SR-IOV devices have different prefixes. They outlive the pod, and an older release would delete any link with a veth pair's alias.
/// </remarks>
public static class LinkAlias
{
    private const string Prefix = CniProtocol.VethAliasPrefix, FunctionPrefix = "fabric-vf/", RepresentorPrefix = "fabric-rep/";

    public static string Of(AttachmentId attachment) => Prefix + attachment;

    /// <summary>The alias of a virtual function's device.</summary>
    public static string OfFunction(AttachmentId attachment) => FunctionPrefix + attachment;

    /// <summary>The alias of the representor of an attachment's virtual function.</summary>
    public static string OfRepresentor(AttachmentId attachment) => RepresentorPrefix + attachment;

    public static bool TryParse(string alias, [NotNullWhen(true)] out AttachmentId? attachment) => TryParse(alias, Prefix, out attachment);

    public static bool TryParseFunction(string alias, [NotNullWhen(true)] out AttachmentId? attachment) =>
        TryParse(alias, FunctionPrefix, out attachment);

    public static bool TryParseRepresentor(string alias, [NotNullWhen(true)] out AttachmentId? attachment) =>
        TryParse(alias, RepresentorPrefix, out attachment);

    private static bool TryParse(string alias, string prefix, [NotNullWhen(true)] out AttachmentId? attachment)
    {
        attachment = alias.StartsWith(prefix, StringComparison.Ordinal)
            && AttachmentId.TryParse(alias.AsSpan(prefix.Length), CultureInfo.InvariantCulture, out var id) ? id : null;
        return attachment is not null;
    }
}
