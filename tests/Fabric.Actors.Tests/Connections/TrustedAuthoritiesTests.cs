using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Actors.Tests;

/// <summary>Which servers' certificates are trusted.</summary>
public sealed class TrustedAuthoritiesTests
{
    private static readonly DateTimeOffset Yesterday = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.AddDays(-1).ToUnixTimeSeconds());

    private readonly X509Certificate2 _root = Make("CN=root", null);

    [Fact]
    public void A_certificate_issued_by_a_trusted_root_or_intermediate_CA_is_accepted()
    {
        using var below = Make("CN=below", _root);
        using var server = Make("CN=server", below, isAuthority: false);
        Assert.True(IsTrusted(server, [_root], below));
        Assert.True(IsTrusted(server, [below]));
        Assert.False(IsTrusted(server, [_root]));
    }

    [Fact]
    public void A_certificate_from_a_lookalike_CA_is_rejected()
    {
        using var impostor = Make("CN=root", null);
        Assert.Equal(_root, impostor);
        using var server = Make("CN=server", impostor, isAuthority: false);
        Assert.False(IsTrusted(server, [_root], impostor));
    }

    [Fact]
    public void A_certificate_that_only_names_a_trusted_intermediate_CA_is_rejected()
    {
        using var below = Make("CN=below", _root);
        using var impostor = Make("CN=below", null);
        using var server = Make("CN=server", impostor, isAuthority: false);
        Assert.False(IsTrusted(server, [below]));
        Assert.False(IsTrusted(server, [below], impostor));
        Assert.False(IsTrusted(server, [below], below, _root));
    }

    [Fact]
    public void A_certificate_that_is_no_CA_can_not_issue_one()
    {
        using var below = Make("CN=below", _root);
        using var leaf = Make("CN=leaf", below, isAuthority: false);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var server = new CertificateRequest("CN=server", key, HashAlgorithmName.SHA256)
            .Create(leaf.SubjectName, X509SignatureGenerator.CreateForECDsa(leaf.GetECDsaPrivateKey()!), Yesterday, Yesterday.AddDays(2), [2]);
        Assert.False(IsTrusted(server, [below], leaf));
        Assert.False(IsTrusted(server, [_root], leaf, below));
    }

    [Fact]
    public void Each_fault_is_named()
    {
        using var below = Make("CN=below", _root);
        using var ended = Make("CN=server", below, isAuthority: false, days: 0.5);
        Assert.Equal($"its certificate 'CN=server' expired on {Yesterday.AddDays(0.5):yyyy-MM-dd HH:mm} UTC", FindFault(ended, [below]));
        using var client = Make("CN=client", below, isAuthority: false, usage: "1.3.6.1.5.5.7.3.2");
        Assert.Equal("its certificate 'CN=client' is not valid for servers", FindFault(client, [below]));
        Assert.Equal("its certificate 'CN=client' is issued by 'CN=below', which is not a trusted authority", FindFault(client, [_root]));

        using var chain = new X509Chain();
        Assert.Null(new TrustedAuthorities([below]).FindFault(isServer: false, client, chain, SslPolicyErrors.RemoteCertificateChainErrors));
        Assert.EndsWith("is for another name or address",
            new TrustedAuthorities([below]).FindFault(isServer: false, client, chain, SslPolicyErrors.RemoteCertificateNameMismatch), StringComparison.Ordinal);
        Assert.Contains("is not valid before",
            new TrustedAuthorities([below], Yesterday.AddHours(-1)).FindFault(isServer: false, client, chain, default), StringComparison.Ordinal);
    }

    private static bool IsTrusted(X509Certificate2 server, X509Certificate2Collection authorities, params X509Certificate2[] sent) =>
        FindFault(server, authorities, sent) is null;

    private static string? FindFault(X509Certificate2 server, X509Certificate2Collection authorities, params X509Certificate2[] sent)
    {
        // What the runtime hands over: its own attempt, with what the server has sent.
        using var chain = new X509Chain();
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.ExtraStore.AddRange(sent);
        chain.Build(server);
        return new TrustedAuthorities(authorities).FindFault(isServer: true, server, chain, SslPolicyErrors.RemoteCertificateChainErrors);
    }

    private static X509Certificate2 Make(string name, X509Certificate2? issuer, bool isAuthority = true, double days = 2, string? usage = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        if (usage is not null)
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], false));
        var until = Yesterday.AddDays(days);
        // All roots have the same number, which anybody can give to a certificate of his own.
        using var made = issuer is null
            ? request.Create(request.SubjectName, X509SignatureGenerator.CreateForECDsa(key), Yesterday, until, [1])
            : request.Create(issuer, Yesterday, until, RandomNumberGenerator.GetBytes(8));
        return made.CopyWithPrivateKey(key);
    }
}
