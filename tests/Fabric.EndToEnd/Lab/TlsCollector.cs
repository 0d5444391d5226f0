using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>An HTTPS server on the underlay, with a certificate of a private authority.</summary>
internal sealed class TlsCollector : IDisposable
{
    private readonly Socket _listener;
    private readonly X509Certificate2 _certificate;

    public TlsCollector(LabUnderlay underlay, string address, int port, string folder)
    {
        var authority = new LabAuthority(Directory.CreateDirectory(folder).FullName);
        var (certificate, key) = authority.Issue("collector", null, IPAddress.Parse(address));
        (CaFile, _certificate) = (authority.CaFile, X509Certificate2.CreateFromPemFile(certificate, key));
        underlay.Namespace.Ip("address", "replace", $"{address}/32", "dev", "lo");
        _listener = LabTraffic.Open(underlay.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        _listener.Bind(new IPEndPoint(IPAddress.Parse(address), port));
        _listener.Listen();
    }

    public string CaFile { get; }

    /// <returns>The request line and headers of the next request, which gets no answer.</returns>
    public async Task<List<string>> ReceiveAsync()
    {
        while (true)
        {
            try
            {
                return await ReadHeadersAsync();
            }
            catch (IOException)
            {
                // An agent that stops during the rollout abandons its handshake.
            }
        }
    }

    private async Task<List<string>> ReadHeadersAsync()
    {
        await using var tls = new SslStream(new NetworkStream(await _listener.AcceptAsync(), ownsSocket: true));
        await tls.AuthenticateAsServerAsync(_certificate);
        using var reader = new StreamReader(tls);
        var lines = new List<string>();
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
            lines.Add(line);
        return lines;
    }

    public void Dispose()
    {
        _listener.Dispose();
        _certificate.Dispose();
    }
}
