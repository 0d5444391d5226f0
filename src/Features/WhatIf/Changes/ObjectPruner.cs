using System.Buffers;
using System.Text.Json;

namespace Fabric.WhatIf;

/// <summary>Reduces an object to the fields that decide about connections. Variables, commands and volumes never leave the user's machine.</summary>
public static class ObjectPruner
{
    private static readonly string[] s_annotationPrefixes =
    [
        "fabric.cni.dev/", "k8s.v1.cni.cncf.io/", "metallb.io/", "metallb.universe.tf/", "kube-vip.io/", "lbipam.cilium.io/", "io.cilium/lb-ipam-",
        "service.kubernetes.io/",
    ];

    private static readonly Shape s_annotations = new(), s_whole = new();

    private static readonly Shape s_metadata = Keep("name", "namespace", "creationTimestamp", "labels").With("annotations", s_annotations);

    private static readonly Shape s_container = Keep("name", "image", "restartPolicy").With("ports", Keep("name", "containerPort", "hostPort", "protocol"));

    private static readonly Shape s_podSpec = Keep("hostNetwork", "serviceAccountName")
        .With("containers", s_container).With("initContainers", s_container);

    private static readonly Shape s_template = Keep().With("metadata", Keep("labels").With("annotations", s_annotations)).With("spec", s_podSpec);

    private static readonly Shape s_workloadSpec = Keep("selector", "replicas", "strategy").With("template", s_template)
        .With("jobTemplate", Keep().With("spec", Keep().With("template", s_template)));

    private static readonly Shape s_serviceSpec = Keep(
            "type", "selector", "clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "externalIPs", "externalName", "internalTrafficPolicy",
            "externalTrafficPolicy", "loadBalancerIP", "loadBalancerClass", "loadBalancerSourceRanges", "publishNotReadyAddresses", "trafficDistribution",
            "sessionAffinity")
        .With("ports", Keep("name", "port", "protocol", "targetPort", "nodePort"));

    private static readonly Shape s_object = Keep("apiVersion", "kind").With("metadata", s_metadata);

    public static JsonElement Prune(EvaluatedKind kind, JsonElement manifest)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output))
            Write(writer, manifest, ShapeOf(kind));
        return JsonElement.Parse(output.WrittenSpan);
    }

    private static Shape ShapeOf(EvaluatedKind kind) => kind.Role switch
    {
        KindRole.Namespace => s_object,
        KindRole.Service => s_object.With("spec", s_serviceSpec).With("status", Keep("loadBalancer")),
        KindRole.EndpointSlice => s_object.With("ports", Keep("name", "port", "protocol")).With("endpoints", Keep("addresses", "hints")),
        KindRole.Workload => s_object.With("spec", kind.Name == EvaluatedKind.Pod ? s_podSpec : s_workloadSpec),
        KindRole.EgressAddress => s_object.With("spec", s_whole).With("status", Keep("addresses")),
        _ => s_object.With("spec", s_whole),
    };

    private static Shape Keep(params string[] names) => new() { Fields = names.ToDictionary(name => name, _ => s_whole) };

    /// <summary>A list's elements have its shape, and a null field counts as missing. A value of the wrong type is kept for its reader to report.</summary>
    private static void Write(Utf8JsonWriter writer, JsonElement value, Shape shape)
    {
        if (value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
        {
            value.WriteTo(writer);
            return;
        }
        if (value.ValueKind == JsonValueKind.Array)
        {
            writer.WriteStartArray();
            foreach (var item in value.EnumerateArray())
                Write(writer, item, shape);
            writer.WriteEndArray();
            return;
        }
        writer.WriteStartObject();
        foreach (var field in value.EnumerateObject().Where(field => field.Value.ValueKind != JsonValueKind.Null).DistinctBy(field => field.Name))
        {
            var isKeptAnnotation = shape == s_annotations && s_annotationPrefixes.Any(prefix => field.Name.StartsWith(prefix, StringComparison.Ordinal));
            if ((shape == s_whole || isKeptAnnotation ? s_whole : shape.Fields.GetValueOrDefault(field.Name)) is not { } inner)
                continue;
            writer.WritePropertyName(field.Name);
            Write(writer, field.Value, inner);
        }
        writer.WriteEndObject();
    }

    private sealed class Shape
    {
        public Dictionary<string, Shape> Fields { get; init; } = [];

        public Shape With(string name, Shape inner) => new() { Fields = new(Fields) { [name] = inner } };
    }
}
