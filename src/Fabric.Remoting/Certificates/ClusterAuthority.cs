using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;

namespace Fabric.Remoting;

/// <summary>The cluster's certificate authority (CA) and, during a rotation, its successor.</summary>
/// <remarks>
/// A rotation has three steps: all agents trust the new CA, the new CA starts signing, and the old CA is removed once its last certificate has expired. The
/// schedule is in the shared record, so agents take these steps independently and need not do so at the same moment.
/// </remarks>
internal sealed class ClusterAuthority
{
    private static readonly TimeSpan Validity = TimeSpan.FromDays(3650);
    private static readonly Oid ServerAuthentication = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ClientAuthentication = new("1.3.6.1.5.5.7.3.2");

    private readonly AuthorityRecord _record;

    private ClusterAuthority(AuthorityRecord record)
    {
        _record = record;
        Trusted = [.. record.Keys.Select(k => X509CertificateLoader.LoadCertificate(k.Certificate))];
    }

    /// <summary>Every authority whose certificates are accepted.</summary>
    public X509Certificate2Collection Trusted { get; }

    public static ClusterAuthority Create(DateTimeOffset now) => new(new AuthorityRecord([NewKey(now, now)]));

    /// <exception cref="FormatException">The value is not a valid CA record.</exception>
    public static ClusterAuthority Decode(ReadOnlySpan<byte> value)
    {
        try
        {
            var record = JsonSerializer.Deserialize(value, AuthorityJson.Default.AuthorityRecord);
            return record is { Keys.Length: > 0 } ? new ClusterAuthority(record) : throw new FormatException("the certificate authority record contains no keys");
        }
        catch (Exception e) when (e is JsonException or CryptographicException)
        {
            throw new FormatException($"the stored CA certificate and key can't be parsed: {e.Message}", e);
        }
    }

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(_record, AuthorityJson.Default.AuthorityRecord);

    /// <summary>Starts a rotation by adding a new CA, unless one is already waiting to sign.</summary>
    public ClusterAuthority Rotate(DateTimeOffset now, CertificateTimings times) => _record.Keys[^1].SignsFrom > now
        ? this
        : new ClusterAuthority(new AuthorityRecord([.. _record.Keys, NewKey(now, now + times.SigningDelay)]));

    /// <summary>Removes CAs whose issued certificates have all expired, and starts a rotation if the newest CA is close to expiry.</summary>
    /// <returns>The same instance if nothing changed.</returns>
    public ClusterAuthority Maintain(DateTimeOffset now, CertificateTimings times)
    {
        var firstKept = _record.Keys.Length - 1;
        // An agent with a stale record may still have issued a certificate from the old CA after its successor started signing.
        while (firstKept > 0 && _record.Keys[firstKept].SignsFrom + times.SigningDelay + times.Lifetime + times.MaxClockSkew > now)
            firstKept--;
        var pruned = firstKept == 0 ? this : new ClusterAuthority(new AuthorityRecord(_record.Keys[firstKept..]));
        return pruned.Trusted[^1].NotAfter.ToUniversalTime() - now < Validity / 10 ? pruned.Rotate(now, times) : pruned;
    }

    /// <summary>Whether the certificate was issued by the current signing CA.</summary>
    public bool IsCurrentIssuer(X509Certificate2 certificate, DateTimeOffset now) =>
        certificate.IssuerName.RawData.AsSpan().SequenceEqual(Trusted[SignerIndex(now)].SubjectName.RawData);

    /// <summary>Issues a certificate for client and server authentication. Its private key exists only in memory.</summary>
    public X509Certificate2 Issue(string node, IPAddress address, DateTimeOffset now, CertificateTimings times)
    {
        var signer = SignerIndex(now);
        using var authorityKey = ECDsa.Create();
        authorityKey.ImportPkcs8PrivateKey(_record.Keys[signer].Key, out _);
        using var issuer = Trusted[signer].CopyWithPrivateKey(authorityKey);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(SubjectName(node), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([ServerAuthentication, ClientAuthentication], false));
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(address);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(issuer, now - times.MaxClockSkew, now + times.Lifetime, RandomNumberGenerator.GetBytes(16));
        return certificate.CopyWithPrivateKey(key);
    }

    private int SignerIndex(DateTimeOffset now) => Math.Max(0, Array.FindLastIndex(_record.Keys, k => k.SignsFrom <= now));

    private static AuthorityKey NewKey(DateTimeOffset now, DateTimeOffset signsFrom)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        // Issuers are looked up by name, so a random suffix makes each CA's name unique.
        var name = SubjectName($"Fabric authority {Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8))}");
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        // Backdated generously, because an issued certificate can't be valid earlier than its CA.
        using var certificate = request.CreateSelfSigned(now - TimeSpan.FromDays(30), now + Validity);
        return new AuthorityKey(certificate.RawData, key.ExportPkcs8PrivateKey(), signsFrom);
    }

    private static X500DistinguishedName SubjectName(string common)
    {
        var builder = new X500DistinguishedNameBuilder();
        builder.AddCommonName(common);
        return builder.Build();
    }
}
