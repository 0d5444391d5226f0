using System.Globalization;
using Fabric.Actors;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>Warns before the server's certificate expires, and has the generated ones renewed.</summary>
/// <param name="secrets">Null if the administrator provides the certificates.</param>
internal sealed class CertificateMonitor(ArchiveTls tls, TimeProvider time, CertificateSecrets? secrets = null)
{
    /// <summary>A short-lived certificate is due in the last sixth of its life. cert-manager renews when a third is left.</summary>
    private const int LifetimeDivisor = 6;

    private static readonly TimeSpan s_maxNotice = TimeSpan.FromDays(14);

    /// <summary>The kubelet updates a Secret's volume within this time.</summary>
    private static readonly TimeSpan s_mountDelay = TimeSpan.FromMinutes(3);

    private readonly DateTimeOffset _startedAt = time.GetUtcNow();

    /// <exception cref="IOException">The certificate is missing, has expired, or will soon.</exception>
    /// <exception cref="Kubernetes.KubernetesException">The Secrets can't be read or written.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        await (secrets?.ReconcileAsync(cancellationToken) ?? Task.CompletedTask);
        var now = time.GetUtcNow();
        if (secrets is not null && now - _startedAt < s_mountDelay && !File.Exists(Path.Combine(tls.Folder, "tls.crt")))
            return;
        var certificate = tls.FindFirstToExpire();
        var (end, lifetime) = (certificate.NotAfter.ToUniversalTime(), certificate.NotAfter - certificate.NotBefore);
        var isDue = end - now.UtcDateTime is var left && left < s_maxNotice && left < lifetime / LifetimeDivisor;
        var fault = TrustedAuthorities.FindValidityFault(certificate, now)
            ?? (isDue ? string.Create(CultureInfo.InvariantCulture, $"expires on {end:yyyy-MM-dd HH:mm} UTC") : null);
        if (fault is not null)
            throw new IOException($"'{certificate.Subject}' in {tls.Folder} {fault}: renew it");
    }
}
