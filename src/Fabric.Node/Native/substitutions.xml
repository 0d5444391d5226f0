<!-- Code of packages that the compiler would keep, although the agent does not need it. -->
<linker>
  <!-- KubernetesClient's JSON metadata for all API types would be a fifth of the agent, which has its own types. Without it, the client uses reflection. -->
  <assembly fullname="KubernetesClient">
    <type fullname="k8s.SourceGenerationContext">
      <method signature="System.Void .cctor()" body="stub" />
    </type>
  </assembly>
  <!-- Both actor systems replace Akka's JSON serializer. It would bring System.Data, XmlSerializer and the C# runtime binder. -->
  <assembly fullname="Newtonsoft.Json">
    <type fullname="Newtonsoft.Json.JsonSerializer">
      <method signature="System.Void SerializeInternal(Newtonsoft.Json.JsonWriter,System.Object,System.Type)" body="remove" />
      <method signature="System.Object DeserializeInternal(Newtonsoft.Json.JsonReader,System.Type)" body="remove" />
    </type>
  </assembly>
</linker>
