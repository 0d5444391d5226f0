using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>A resolver's error.</summary>
/// <param name="Error">The response code as dig prints it, such as <c>NXDOMAIN</c>.</param>
public sealed record FailedLookup([property: Redact(Sensitive.Domain)] string Name, [property: Redact(Sensitive.Identifier)] string Error)
{
    public const string NoSuchName = "NXDOMAIN", ServerFailure = "SERVFAIL", Refused = "REFUSED";

    /// <summary>The name exists, but has neither A nor AAAA records (RFC 2308, 2.2).</summary>
    public const string NoAddress = "NODATA";

    public override string ToString() => $"{Error} for {Name}";
}
