using System.Buffers;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>Creates or updates the Kubernetes Event that counts a pod's repeated failures.</summary>
internal sealed class PodEventWriter(IKubernetesApi api, NodeName node, TimeProvider time)
{
    /// <summary>Makes one attempt. It may have to be called again.</summary>
    /// <exception cref="KubernetesException">The event may or may not have been written.</exception>
    public async Task WriteAsync(PodEventSeries series, CancellationToken cancellationToken)
    {
        var count = series.Count;
        if (series.Exists)
        {
            try
            {
                await api.PatchAsync(EventObject.Resource, series.Pod.Namespace, series.Name, PatchOf(series), null, cancellationToken);
                series.MarkWritten(count, time.GetElapsedTime(0));
            }
            catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
            {
                // The API server deletes Events by itself, usually after an hour.
                series.Exists = false;
            }
            return;
        }
        try
        {
            await api.CreateAsync(EventObject.Resource, series.ToObject(node), cancellationToken);
            series.MarkWritten(count, time.GetElapsedTime(0));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.AlreadyExists)
        {
            series.MergeExisting(await api.GetAsync(EventObject.Resource, series.Pod.Namespace, series.Name, cancellationToken));
        }
    }

    private static ApiPatch PatchOf(PodEventSeries series)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteNumber("count", series.Count);
            json.WriteString("lastTimestamp", KubernetesTimeConverter.Format(series.LastAt));
            json.WriteString("message", series.Message);
            json.WriteEndObject();
        }
        return new ApiPatch.Merge(buffer.WrittenMemory);
    }
}
