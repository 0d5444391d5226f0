using System.Text.Json;

namespace Fabric.Ovs.Ovsdb;

/// <summary>Restores a client's monitors after each reconnect. Only the connection's loop uses it.</summary>
/// <param name="sendRequest">Sends a request on the current connection.</param>
internal sealed class OvsdbMonitors(string database, Action<string, Action<Utf8JsonWriter>, Action<Reply<JsonElement>>> sendRequest, Action resetBackoff)
{
    private readonly List<OvsdbMonitor> _monitors = [];
    private MonitorMethod _method;

    public void Start(OvsdbMonitor monitor, OvsdbSchema schema)
    {
        _monitors.Add(monitor);
        Request(monitor, schema);
    }

    public void Stop(OvsdbMonitor monitor, bool isConnected)
    {
        if (_monitors.Remove(monitor) && isConnected)
            sendRequest("monitor_cancel", writer => writer.WriteStringValue(monitor.Id), _ => { });
    }

    /// <summary>Requests all monitors on a new connection.</summary>
    public void Resume(OvsdbSchema schema)
    {
        _method = MonitorMethod.MonitorCondSince;
        if (_monitors.Count == 0)
            resetBackoff();
        foreach (var monitor in _monitors)
            Request(monitor, schema);
    }

    public void Update(string method, JsonElement parameters)
    {
        var id = parameters[0].ToString();
        _monitors.Find(monitor => monitor.Id == id)?.Update(method, parameters);
    }

    public void OnConnectionLost(string reason) => _monitors.ForEach(monitor => monitor.OnConnectionLost(reason));

    public void Close(OvsdbException disposed)
    {
        foreach (var monitor in _monitors)
        {
            monitor.Started.TrySetResult(new(null, disposed));
            monitor.Fail(new ObjectDisposedException(nameof(OvsdbClient)));
        }

        _monitors.Clear();
    }

    private void Request(OvsdbMonitor monitor, OvsdbSchema schema)
    {
        var method = _method;
        var name = method switch
        {
            MonitorMethod.MonitorCondSince => "monitor_cond_since",
            MonitorMethod.MonitorCond => "monitor_cond",
            _ => "monitor",
        };
        monitor.SetSchema(schema);
        sendRequest(name, writer => monitor.WriteParameters(writer, method, database), reply =>
        {
            if (reply.Failure is not { } failure)
            {
                if (_monitors.Contains(monitor))
                    monitor.Synchronise(method, reply.Result);
                // Reset the backoff only now: otherwise a malformed reply on every connection would cause a tight reconnect loop.
                resetBackoff();
            }
            else if (failure.Code is OvsdbErrorCode.UnknownMethod && method < MonitorMethod.Monitor)
            {
                _method = method + 1;
                Request(monitor, schema);
            }
            else if (failure.Code is not OvsdbErrorCode.ConnectionLost)
            {
                _monitors.Remove(monitor);
                monitor.Started.TrySetResult(new(null, failure));
                monitor.Fail(failure);
            }
        });
    }
}
