using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Creates the HTTP connections to etcd's members, with TCP keep-alive and optional TLS.</summary>
/// <remarks>
/// Certificate files are reloaded, so that rotation needs no restart. Keep-alive detects a dead host within about ten seconds, even on an idle watch
/// (tcp(7)).
/// </remarks>
internal static class EtcdTransport
{
    public static HttpMessageHandler Open(EtcdOptions options, TimeSpan connectTimeout) => new SendTracker.Handler(
        options.CertFile is null ? CreateHandler(options, connectTimeout, null) : new ClientCertificateHandler(options, connectTimeout));

    /// <exception cref="JournalException">A file is missing or invalid.</exception>
    public static void CheckFiles(EtcdOptions options)
    {
        Check("ca", options.CaFile, path => LoadCertificates(path));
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

    private static SocketsHttpHandler CreateHandler(EtcdOptions options, TimeSpan connectTimeout, SslStreamCertificateContext? certificate) => new()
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
                : (sender, server, chain, errors) => new TrustedAuthorities(LoadCertificates(ca)).VerifyServer(sender, server, chain, errors),
        },
    };

    private static X509Certificate2Collection LoadCertificates(string path)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(path);
        return certificates.Count > 0 ? certificates : throw new CryptographicException("it holds no certificate in PEM form");
    }

    /// <summary>Creates a new handler when the client certificate changes, because a handler's certificate is fixed.</summary>
    private sealed class ClientCertificateHandler(EtcdOptions options, TimeSpan connectTimeout) : HttpMessageHandler
    {
        private HttpMessageInvoker? _connections;
        private (string Certificates, string Key) _loadedPem;

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Current().SendAsync(request, cancellationToken);

        protected override void Dispose(bool disposing) => _connections?.Dispose();

        private HttpMessageInvoker Current()
        {
            try
            {
                var pem = (File.ReadAllText(options.CertFile!), File.ReadAllText(options.KeyFile!));
                if (_connections is null || pem != _loadedPem)
                {
                    // Running watches keep the old connections, which close when idle.
                    _connections = new HttpMessageInvoker(CreateHandler(options, connectTimeout, ClientCertificate.Read(pem.Item1, pem.Item2)));
                    _loadedPem = pem;
                }
            }
            catch (Exception e) when (_connections is not null && e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // The certificate and key are being rotated. Keep using the previous ones.
            }
            return _connections!;
        }
    }

    /// <summary>Tracks whether any part of a request may have been sent.</summary>
    public sealed class SendTracker
    {
        private static readonly AsyncLocal<SendTracker?> s_current = new();

        public bool HasBegun { get; private set; }

        /// <summary>Returns the tracker for the next call in this async context.</summary>
        public static SendTracker Start() => s_current.Value = new SendTracker();

        /// <summary>Wraps the request body, because the gRPC client creates the request itself.</summary>
        public sealed class Handler(HttpMessageHandler inner) : DelegatingHandler(inner)
        {
            protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
            {
                if (request.Content is { } body && s_current.Value is { } tracker)
                    request.Content = new Body(body, tracker);
                return base.SendAsync(request, cancellationToken);
            }
        }

        private sealed class Body : HttpContent
        {
            private readonly HttpContent _body;
            private readonly SendTracker _tracker;

            public Body(HttpContent body, SendTracker tracker)
            {
                (_body, _tracker) = (body, tracker);
                foreach (var (name, values) in body.Headers.NonValidated)
                    Headers.TryAddWithoutValidation(name, values);
            }

            protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
                SerializeToStreamAsync(stream, context, CancellationToken.None);

            protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
            {
                _tracker.HasBegun = true;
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
