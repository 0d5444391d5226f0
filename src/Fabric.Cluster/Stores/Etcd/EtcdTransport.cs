using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>The connections to the members: kept alive, with TLS if the options say so.</summary>
/// <remarks>
/// Certificates are read again while the store is open, so that renewed files are taken without a restart. Keep-alive finds a
/// member whose machine is gone within about ten seconds, also while a watch has nothing to say (tcp(7)).
/// </remarks>
internal static class EtcdTransport
{
    public static HttpMessageHandler Open(EtcdOptions options, TimeSpan connectTimeout) => new Departure.Handler(
        options.CertFile is null ? Connections(options, connectTimeout, null) : new CertifiedHandler(options, connectTimeout));

    /// <exception cref="JournalException">A file is missing, or is not what it should be.</exception>
    public static void CheckFiles(EtcdOptions options)
    {
        Check("ca", options.CaFile, path => Certificates(path));
        Check("cert", options.CertFile, path => ClientCertificate.Read(File.ReadAllText(path), File.ReadAllText(options.KeyFile!)));
        Check("password-file", options.PasswordFile, path => File.OpenRead(path).Dispose());

        static void Check(string key, string? path, Action<string> read)
        {
            try
            {
                if (path is not null)
                    read(path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                throw new JournalException("open etcd", $"{key}={path}: {e.Message}", isTransient: true, e);
            }
        }
    }

    private static SocketsHttpHandler Connections(EtcdOptions options, TimeSpan connectTimeout, SslStreamCertificateContext? certificate) => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ActivityHeadersPropagator = null,
        ConnectTimeout = connectTimeout,
        PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30),
        ConnectCallback = KeepAliveConnection.ConnectAsync,
        SslOptions = new SslClientAuthenticationOptions
        {
            ClientCertificateContext = certificate,
            RemoteCertificateValidationCallback = options.CaFile is not { } ca ? null
                : (_, server, chain, errors) => TrustedAuthorities.HaveSigned(Certificates(ca), server, chain, errors),
        },
    };

    private static X509Certificate2Collection Certificates(string path)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(path);
        return certificates.Count > 0 ? certificates : throw new CryptographicException("it holds no certificate in PEM form");
    }

    /// <summary>Opens new connections once the client's certificate is another: a handler keeps the one that it was made with.</summary>
    private sealed class CertifiedHandler(EtcdOptions options, TimeSpan connectTimeout) : HttpMessageHandler
    {
        private HttpMessageInvoker? _connections;
        private (string Certificates, string Key) _read;

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Current().SendAsync(request, cancellationToken);

        protected override void Dispose(bool disposing) => _connections?.Dispose();

        private HttpMessageInvoker Current()
        {
            try
            {
                var now = (File.ReadAllText(options.CertFile!), File.ReadAllText(options.KeyFile!));
                if (_connections is null || now != _read)
                {
                    // Watches go on by the former connections, which end by themselves.
                    _connections = new HttpMessageInvoker(Connections(options, connectTimeout, ClientCertificate.Read(now.Item1, now.Item2)));
                    _read = now;
                }
            }
            catch (Exception e) when (_connections is not null && e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // Somebody is replacing the two files right now.
            }
            return _connections!;
        }
    }

    /// <summary>Whether any of a call's request may have left this process.</summary>
    public sealed class Departure
    {
        private static readonly AsyncLocal<Departure?> s_current = new();

        public bool HasBegun { get; private set; }

        /// <summary>The next call in this flow of control records in the result whether it has begun to send.</summary>
        public static Departure Watch() => s_current.Value = new Departure();

        /// <summary>gRPC's client makes the request itself, so this handler wraps its body.</summary>
        public sealed class Handler(HttpMessageHandler inner) : DelegatingHandler(inner)
        {
            protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
            {
                if (request.Content is { } body && s_current.Value is { } departure)
                    request.Content = new Body(body, departure);
                return base.SendAsync(request, cancellationToken);
            }
        }

        private sealed class Body : HttpContent
        {
            private readonly HttpContent _body;
            private readonly Departure _departure;

            public Body(HttpContent body, Departure departure)
            {
                (_body, _departure) = (body, departure);
                foreach (var (name, values) in body.Headers.NonValidated)
                    Headers.TryAddWithoutValidation(name, values);
            }

            protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
                SerializeToStreamAsync(stream, context, CancellationToken.None);

            protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
            {
                _departure.HasBegun = true;
                return _body.CopyToAsync(stream, context, cancellationToken);
            }

            protected override bool TryComputeLength(out long length)
            {
                length = 0;
                return false;
            }
        }
    }
}
