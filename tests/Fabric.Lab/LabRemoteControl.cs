using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace Fabric.Lab;

/// <summary>A guest's connection to a <see cref="LabControlPlaneServer"/>. The control plane that it starts there ends with the connection.</summary>
public sealed class LabRemoteControl : IDisposable
{
    /// <summary>Has the server's address and port.</summary>
    public const string Variable = "LAB_CONTROL_PLANE_SERVER";

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    private readonly TcpClient _client = new() { ReceiveTimeout = (int)s_timeout.TotalMilliseconds };
    private readonly Lock _lock = new();
    private readonly StreamReader _reader;
    private readonly StreamWriter _writer;

    internal LabRemoteControl(IPEndPoint server)
    {
        _client.Connect(server);
        (_reader, _writer) = (new StreamReader(_client.GetStream()), new StreamWriter(_client.GetStream()) { AutoFlush = true });
    }

    /// <summary>The server that scripts/test-kernel.sh runs outside this guest; null if there is none.</summary>
    public static IPEndPoint? Server { get; } = Environment.GetEnvironmentVariable(Variable) is { } endpoint ? IPEndPoint.Parse(endpoint) : null;

    public void Dispose() => _client.Dispose();

    /// <summary>Calls a method of <see cref="LabKubernetes"/> on the server, and throws its failure.</summary>
    internal Response Call(string method, params string?[] arguments)
    {
        lock (_lock)
        {
            _writer.WriteLine(JsonSerializer.Serialize(new Request(method, arguments)));
            var line = _reader.ReadLine() ?? throw new LabException(method, 0, "the server outside the guest has closed the connection");
            var response = JsonSerializer.Deserialize<Response>(line)!;
            return response.Error is null ? response : throw new LabException($"{method}, outside the guest", 0, response.Error);
        }
    }

    internal sealed record Request(string Method, string?[] Arguments);

    /// <param name="Folder">The control plane's, which the guest can read.</param>
    internal sealed record Response(string? Error, string? Folder = null, string? Url = null);
}
